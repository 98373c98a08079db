using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Control;

/// <summary>What one replica has come to at a check.</summary>
/// <param name="Replies">A chain over all its replies so far.</param>
/// <param name="Shape">Names the code's way to write its state: only states of one shape can be compared. 0: the state was not hashed.</param>
/// <param name="State">A hash of the state's snapshot pieces.</param>
internal readonly record struct CheckResult(ulong Replies, uint Shape, ulong State)
{
    public static CheckResult Read(BinaryReader reader) => new(reader.ReadUInt64(), reader.ReadUInt32(), reader.ReadUInt64());

    public void Write(BinaryWriter writer)
    {
        writer.Write(Replies);
        writer.Write(Shape);
        writer.Write(State);
    }
}

/// <summary>The comparison of one state machine's replicas (U6). Replicated: the log alone decides it.</summary>
internal sealed class Comparison
{
    private readonly SortedDictionary<uint, CheckResult> _results = [];
    private bool _isWithState;

    /// <summary>The newest check; answers to older ones no longer count. 0: there is none.</summary>
    public long CheckIndex { get; private set; }

    /// <summary>The newest check at which a majority has given the same replies.</summary>
    public long AgreedIndex { get; private set; }

    /// <summary>The check at which voters differ while no majority agrees; 0: there is none. Nothing is served meanwhile.</summary>
    public long DisputedIndex { get; private set; }

    /// <summary>Something has happened since the last check.</summary>
    public bool AreRepliesUnchecked { get; private set; }

    /// <summary>Something has happened since the last check of the state.</summary>
    public bool IsStateUnchecked { get; private set; }

    public bool IsSettled => DisputedIndex == 0 && AgreedIndex >= CheckIndex;

    /// <summary>A majority has had the same state at the newest check.</summary>
    public bool IsStateAgreed { get; private set; }

    public static Comparison Read(BinaryReader reader)
    {
        var read = new Comparison { CheckIndex = reader.ReadInt64(), AgreedIndex = reader.ReadInt64(), DisputedIndex = reader.ReadInt64() };
        (read.AreRepliesUnchecked, read.IsStateUnchecked) = (reader.ReadBoolean(), reader.ReadBoolean());
        (read._isWithState, read.IsStateAgreed) = (reader.ReadBoolean(), reader.ReadBoolean());
        foreach ((uint node, CheckResult result) in reader.ReadList(() => (reader.ReadUInt32(), CheckResult.Read(reader)))) read._results[node] = result;
        return read;
    }

    public void Write(BinaryWriter writer)
    {
        foreach (long index in (ReadOnlySpan<long>)[CheckIndex, AgreedIndex, DisputedIndex]) writer.Write(index);
        foreach (bool flag in (ReadOnlySpan<bool>)[AreRepliesUnchecked, IsStateUnchecked, _isWithState, IsStateAgreed]) writer.Write(flag);
        writer.WriteList(_results, result =>
        {
            writer.Write(result.Key);
            result.Value.Write(writer);
        });
    }

    /// <summary>Whether a voter's answer to the newest check could still decide something.</summary>
    public bool Awaits(NodeId voter) => !_results.ContainsKey(voter.Value) && (AgreedIndex < CheckIndex || (_isWithState && !IsStateAgreed));

    public void OnChanged() => AreRepliesUnchecked = IsStateUnchecked = true;

    public void OnCheck(long index, bool withState)
    {
        Invariant.Holds(index == 0 || index > Math.Max(CheckIndex, AgreedIndex), "checks follow one another in the log (U9)", index, Math.Max(CheckIndex, AgreedIndex));
        (CheckIndex, _isWithState, IsStateAgreed) = (index, withState, false);
        AreRepliesUnchecked = false;
        IsStateUnchecked &= !withState;
        _results.Clear();
    }

    /// <summary>An operator has decided, so the open check is void.</summary>
    public void Restart()
    {
        OnCheck(0, withState: false);
        DisputedIndex = 0;
        OnChanged();
    }

    /// <summary>Counts a voter's answer to the newest check.</summary>
    /// <returns>Whether the answer has made a majority for its replies, and for its state.</returns>
    public (bool Replies, bool State) OnResult(NodeId voter, CheckResult result, NodeId[] voters)
    {
        _results[voter.Value] = result;
        CheckResult[] all = [.. voters.Where(other => _results.ContainsKey(other.Value)).Select(other => _results[other.Value])];
        int majority = (voters.Length / 2) + 1;
        bool agreesOnReplies = AgreedIndex < CheckIndex && all.Count(other => other.Replies == result.Replies) >= majority;
        bool agreesOnState = !IsStateAgreed && result.Shape != 0 && all.Count(other => other == result) >= majority;
        if (agreesOnReplies) AgreedIndex = CheckIndex;
        IsStateAgreed |= agreesOnState;

        bool repliesDiffer = AgreedIndex < CheckIndex && Array.Exists(all, other => other.Replies != result.Replies);
        bool statesDiffer = !IsStateAgreed && Array.Exists(all, one => one.Shape != 0
            && Array.Exists(all, other => (other.Replies, other.Shape) == (one.Replies, one.Shape) && other.State != one.State));
        if (repliesDiffer || statesDiffer) DisputedIndex = CheckIndex;
        else if (AgreedIndex == CheckIndex) DisputedIndex = 0;
        Invariant.Holds(Math.Max(AgreedIndex, DisputedIndex) <= CheckIndex, "nothing is agreed or disputed beyond the newest check (U9)", (AgreedIndex, DisputedIndex), CheckIndex);
        Invariant.Holds(!IsStateAgreed || IsSettled, "a majority with one state has given the same replies, and ends a dispute (U9)", (AgreedIndex, DisputedIndex), CheckIndex);
        return (agreesOnReplies, agreesOnState);
    }
}
