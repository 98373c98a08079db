using System.Collections.Immutable;

namespace DEngine.Simulation.Tests.PropertyTests.Edits;

/// <summary>Tracks which states the guide allows. It knows only what the developer did, and nothing about the node's log or snapshots.</summary>
internal sealed class BankModel
{
    /// <summary>The guide's "last second before a kill", plus the time that a comparison takes.</summary>
    private static readonly TimeSpan UncomparedTime = TimeSpan.FromSeconds(1.2);

    private readonly List<Posting> _postings = [];

    /// <summary>The command that has been sent and has no response, or null if there is none.</summary>
    private Posting? _pending;

    /// <summary>The number of postings at the last graceful stop.</summary>
    private int _savedCount;

    /// <summary>The number of postings whose effects no edit may change, because they have been saved or compared.</summary>
    private int _fixedCount;

    public int Balance => _postings.Sum(posting => posting.Value);

    public void OnSent(int amount, int tip, int fee) => _pending = new Posting(amount, tip, fee, AppliedAt: default);

    public void OnAcknowledged(TimeSpan now)
    {
        _postings.Add(_pending! with { AppliedAt = now });
        _pending = null;
    }

    public void OnStopped() => _savedCount = _fixedCount = _postings.Count;

    public void OnKilled(TimeSpan now) => _fixedCount += _postings.Skip(_fixedCount).Count(posting => now - posting.AppliedAt > UncomparedTime);

    /// <summary>Returns whether the service may halt, which requires a command since the last graceful stop to which the code gives another result.</summary>
    public bool MayHalt(int fee) => _postings.Skip(_savedCount).Append(_pending).Any(posting => posting is not null && posting.Fee != fee);

    /// <summary>Checks the state after a restart. The latest commands before a kill may have been replayed with the new fee.</summary>
    /// <returns>True if an acknowledged command has a new effect.</returns>
    public bool CheckRestart((ImmutableArray<int> Postings, int Tips) state, int fee, TimeSpan now)
    {
        int acknowledged = _postings.Count;
        if (_pending is not null && state.Postings.Length > acknowledged) _postings.Add(_pending);
        _pending = null;
        int kept = _postings.Zip(state.Postings).TakeWhile(pair => pair.First.Value == pair.Second).Count();
        for (int i = _fixedCount; i < _postings.Count; i++) _postings[i] = _postings[i] with { Fee = i < kept ? _postings[i].Fee : fee, AppliedAt = now };
        Check(state);
        return kept < acknowledged;
    }

    public void Check((ImmutableArray<int> Postings, int Tips) state)
    {
        Assert.Equal(_postings.Select(posting => posting.Value), state.Postings);
        Assert.Equal(_postings.Sum(posting => posting.Tip), state.Tips);
    }

    private sealed record Posting(int Amount, int Tip, int Fee, TimeSpan AppliedAt)
    {
        public int Value => Amount - Fee;
    }
}
