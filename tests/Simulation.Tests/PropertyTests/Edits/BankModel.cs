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

    /// <summary>The number of postings that have been saved or compared.</summary>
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

    /// <summary>Returns whether an edit of any kind may halt the service, which requires a command in the last second before a kill.</summary>
    public bool MayBeUnconfirmed => _pending is not null || _fixedCount < _postings.Count;

    /// <summary>Checks the state after a restart. Only a command without a response may have been applied with the new fee.</summary>
    public void CheckRestart((ImmutableArray<int> Postings, int Tips) state, int fee, TimeSpan now)
    {
        if (_pending is not null && state.Postings.Length > _postings.Count)
            _postings.Add(_pending with { Fee = state.Postings[^1] == _pending.Value ? _pending.Fee : fee, AppliedAt = now });
        _pending = null;
        Check(state);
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
