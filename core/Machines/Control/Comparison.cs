using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Control;

/// <summary>
/// The digests that one replica has computed at a check, which is a log entry at which all replicas compute digests so that they can be compared.
/// </summary>
/// <param name="Replies">A hash chain over all the replica's replies so far.</param>
/// <param name="Shape">
/// Identifies the format in which the code writes its state, or is 0 if the state was not hashed. Only states with the same shape can be compared.
/// </param>
/// <param name="State">A hash of the state's snapshot pieces.</param>
internal readonly record struct CheckResult(ulong Replies, uint Shape, ulong State)
{
    /// <summary>Precedes the shape of a provisional result. No shape has this value.</summary>
    private const uint ProvisionalMark = uint.MaxValue - 1;

    /// <summary>Whether the replica <see cref="Replicas.Replica.IsProvisional"/>. It is false below feature level 0.9.</summary>
    public bool IsProvisional { get; init; }

    public static CheckResult Read(BinaryReader reader)
    {
        (ulong replies, uint shape) = (reader.ReadUInt64(), reader.ReadUInt32());
        return new(replies, shape == ProvisionalMark ? reader.ReadUInt32() : shape, reader.ReadUInt64()) { IsProvisional = shape == ProvisionalMark };
    }

    /// <summary>Returns whether this result counts for another one's state. A provisional state of another shape can be compared only by its replies.</summary>
    public bool SupportsStateOf(CheckResult other) =>
        Replies == other.Replies && (Shape == other.Shape ? State == other.State : IsProvisional && Shape != 0);

    public void Write(BinaryWriter writer)
    {
        writer.Write(Replies);
        if (IsProvisional) writer.Write(ProvisionalMark);
        writer.Write(Shape);
        writer.Write(State);
    }
}

/// <summary>
/// Detects whether the replicas of one state machine have diverged (U6). It counts the digests that the voters report for the newest check, and
/// records whether a majority agrees. It is replicated state, which depends only on the log.
/// <para>
/// A provisional result, which comes from another build than the one that replied to callers, can support a result but never outvote one (U18).
/// </para>
/// </summary>
internal sealed class Comparison
{
    private readonly SortedDictionary<uint, CheckResult> _results = [];

    /// <summary>The index of the newest check, or 0 if there is none. Results for older checks are ignored.</summary>
    public long CheckIndex { get; private set; }

    /// <summary>Whether the newest check includes the state.</summary>
    public bool IsWithState { get; private set; }

    /// <summary>The index of the newest check at which a majority reported the same replies.</summary>
    public long AgreedIndex { get; private set; }

    /// <summary>
    /// The index of the check at which voters differ and no majority agrees, or 0 if there is no such dispute. Nothing is served during a dispute.
    /// </summary>
    public long DisputedIndex { get; private set; }

    /// <summary>Whether anything has changed since the last check.</summary>
    public bool AreRepliesUnchecked { get; private set; }

    /// <summary>Whether anything has changed since the last check that included the state.</summary>
    public bool IsStateUnchecked { get; private set; }

    /// <summary>Whether a provisional result is part of a dispute, so that the halt of a voter can let the remaining ones decide.</summary>
    public bool IsDisputedByProvisional => DisputedIndex > 0 && _results.Values.Any(static result => result.IsProvisional);

    public bool IsSettled => DisputedIndex == 0 && AgreedIndex >= CheckIndex;

    /// <summary>Whether a majority reported the same state at the newest check.</summary>
    public bool IsStateAgreed { get; private set; }

    public static Comparison Read(BinaryReader reader)
    {
        var read = new Comparison { CheckIndex = reader.ReadInt64(), AgreedIndex = reader.ReadInt64(), DisputedIndex = reader.ReadInt64() };
        (read.AreRepliesUnchecked, read.IsStateUnchecked) = (reader.ReadBoolean(), reader.ReadBoolean());
        (read.IsWithState, read.IsStateAgreed) = (reader.ReadBoolean(), reader.ReadBoolean());
        foreach ((uint node, CheckResult result) in reader.ReadList(() => (reader.ReadUInt32(), CheckResult.Read(reader)))) read._results[node] = result;
        return read;
    }

    public void Write(BinaryWriter writer)
    {
        foreach (long index in (ReadOnlySpan<long>)[CheckIndex, AgreedIndex, DisputedIndex]) writer.Write(index);
        foreach (bool flag in (ReadOnlySpan<bool>)[AreRepliesUnchecked, IsStateUnchecked, IsWithState, IsStateAgreed]) writer.Write(flag);
        writer.WriteList(_results, result =>
        {
            writer.Write(result.Key);
            result.Value.Write(writer);
        });
    }

    /// <summary>Returns whether a voter's result for the newest check is missing and could still affect the outcome.</summary>
    public bool Awaits(NodeId voter) => !_results.ContainsKey(voter.Value) && (AgreedIndex < CheckIndex || (IsWithState && !IsStateAgreed));

    public void OnChanged() => AreRepliesUnchecked = IsStateUnchecked = true;

    public void OnCheck(long index, bool withState)
    {
        Invariant.Holds(index == 0 || index > Math.Max(CheckIndex, AgreedIndex),
            "check indexes increase along the log (U9)", index, Math.Max(CheckIndex, AgreedIndex));
        (CheckIndex, IsWithState, IsStateAgreed) = (index, withState, false);
        AreRepliesUnchecked = false;
        IsStateUnchecked &= !withState;
        _results.Clear();
    }

    /// <summary>Cancels the open check and any dispute, after an operator has skipped a command or adopted a state.</summary>
    public void Restart()
    {
        OnCheck(0, withState: false);
        DisputedIndex = 0;
        OnChanged();
    }

    /// <summary>Counts a voter's result for the newest check.</summary>
    /// <param name="voter">The voter.</param>
    /// <param name="result">Its result.</param>
    /// <param name="voters">All voters that store data.</param>
    /// <param name="isHalted">Tests whether a voter has reported a halt.</param>
    /// <returns>The result whose replies have just reached a majority, and the result whose state has. Each is null if there is none.</returns>
    public (CheckResult? Replies, CheckResult? State) OnResult(NodeId voter, CheckResult result, NodeId[] voters, Predicate<NodeId> isHalted)
    {
        _results[voter.Value] = result;
        CheckResult[] all = [.. voters.Where(other => _results.ContainsKey(other.Value)).Select(other => _results[other.Value])];
        (CheckResult? agreedReplies, CheckResult? agreedState) = (null, null);

        // Once a result is provisional, the voters that are neither provisional nor halted can also decide among themselves.
        int provisional = all.Count(static one => one.IsProvisional);
        int deciders = voters.Length - (provisional == 0 ? 0 : provisional + voters.Count(other => isHalted(other) && !_results.ContainsKey(other.Value)));
        CheckResult[] candidates = provisional == 0 ? [result] : Array.FindAll(all, static one => !one.IsProvisional);
        foreach (CheckResult candidate in candidates)
        {
            if (AgreedIndex < CheckIndex && HasMajority(other => other.Replies == candidate.Replies))
                (AgreedIndex, agreedReplies) = (CheckIndex, candidate);
            if (!IsStateAgreed && candidate.Shape != 0 && HasMajority(other => other.SupportsStateOf(candidate)))
                (IsStateAgreed, agreedState) = (true, candidate);
        }

        bool repliesDiffer = AgreedIndex < CheckIndex && Array.Exists(all, other => other.Replies != result.Replies);
        bool statesDiffer = !IsStateAgreed && Array.Exists(all, one => one.Shape != 0
            && Array.Exists(all, other => (other.Replies, other.Shape) == (one.Replies, one.Shape) && other.State != one.State));
        if (repliesDiffer || statesDiffer) DisputedIndex = CheckIndex;
        else if (AgreedIndex == CheckIndex) DisputedIndex = 0;
        Invariant.Holds(Math.Max(AgreedIndex, DisputedIndex) <= CheckIndex,
            "nothing is agreed or disputed beyond the newest check (U9)", (AgreedIndex, DisputedIndex), CheckIndex);
        Invariant.Holds(!IsStateAgreed || IsSettled, "a majority that agrees on the state also agrees on the replies, and ends a dispute (U9)",
            (AgreedIndex, DisputedIndex), CheckIndex);
        return (agreedReplies, agreedState);

        bool HasMajority(Func<CheckResult, bool> supports) =>
            all.Count(supports) > voters.Length / 2 || all.Count(one => !one.IsProvisional && supports(one)) > deciders / 2;
    }
}
