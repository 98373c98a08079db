using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;

namespace DEngine.Simulation.Machines.Threads;

/// <summary>
/// Checks what callers learn from a database that executes its commands after their entries are applied (U21, U22). The reference replica executes each command
/// immediately, and starts over without it if it is skipped. No caller may have seen the effect of a command that is skipped without an operator.
/// </summary>
/// <param name="branches">The committed log.</param>
/// <param name="reference">Returns the reference replica of the current branch.</param>
internal sealed class LateResultChecker(CommittedBranches branches, Func<ReferenceReplica> reference)
{
    private readonly List<SkippedStep> _skips = [];

    public IReadOnlyList<SkippedStep> Skips => _skips;

    /// <summary>The newest entry whose effect a reply or a read has shown to a caller.</summary>
    public long SeenIndex { get; private set; }

    /// <summary>Whether an operator has adopted files that the model cannot know.</summary>
    public bool HasUnknownState { get; set; }

    /// <summary>The commands that an operator has skipped, although a replica may have finished them.</summary>
    public IEnumerable<byte[]> Discarded => Overruled.Select(skip => skip.Before!.LastUpTo(skip.Index)!.Command).Where(command => command.Length > 0);

    private bool HasOneHistory => !branches.HasForked && !HasUnknownState;

    private IEnumerable<SkippedStep> Overruled => _skips.Where(skip => skip is { IsForced: true, Before: not null });

    public void OnSkipped(SkippedStep skip)
    {
        _skips.Add(skip);
        if (skip is { IsForced: false, Before: not null } && SeenIndex >= skip.Index && HasOneHistory)
            throw new ViolationException($"LATE entry {skip.Decision.Index} cancels entry {skip.Index}, but a caller has seen the state of entry {SeenIndex}");
    }

    public void OnSeen(long index) => SeenIndex = Math.Max(SeenIndex, index);

    /// <summary>Returns whether a replica that had not reached the decision to skip a step can have had a state at an index.</summary>
    public bool WasState(long index, ulong digest) => _skips.Exists(skip => index < skip.Decision.Index && skip.Before?.LastUpTo(index)?.Digest == digest);

    /// <summary>Returns whether a caller may get a reply for an accepted command. If so, that caller has seen the command's effect.</summary>
    /// <param name="position">The command's entry.</param>
    /// <param name="kept">The reply, in the form in which a session keeps it.</param>
    public bool AcceptsReply(LogPosition position, byte[] kept)
    {
        long index = position.Index;
        if (NamedStateMachine.DeferralOf(kept) is { } deferral) return deferral.Contains($" entry {index} ", StringComparison.Ordinal);
        if (kept.AsSpan().SequenceEqual(NamedStateMachine.EngineReply(EngineRejection.Skipped, index))) return _skips.Exists(skip => skip.Index == index);
        if (!NamedStateMachine.TryReadReply(kept, out ReadOnlyMemory<byte> reply) || reply.Length != sizeof(ushort)) return false;
        if (!HasGiven(reference())) return !HasOneHistory || Overruled.Any(skip => HasGiven(skip.Before!));
        OnSeen(index);
        return true;

        bool HasGiven(ReferenceReplica replica) => replica.LastUpTo(index) is { } step && step.Context.Index == index && reply.Span.SequenceEqual(step.Reply);
    }

    /// <summary>Checks the published state that a linearizable or lease read finds.</summary>
    /// <param name="node">The node that serves the read.</param>
    /// <param name="seenIndex">The <see cref="SeenIndex"/> when the read began.</param>
    /// <param name="database">The node's database.</param>
    public void OnRead(NodeId node, long seenIndex, CustomMachine database)
    {
        if (!HasOneHistory || (database.Published == default && reference().LastUpTo(seenIndex) is null)) return;
        ulong digest = ReferenceReplica.DigestOf(database.Copy());
        if (reference().FindState(digest, seenIndex) is { } index) OnSeen(index);
        else if (!Overruled.Any(skip => skip.Before!.FindState(digest, seenIndex) is not null))
            throw new ViolationException($"LATE a read on {node} finds rows that the database has not had since entry {seenIndex}, which a caller had seen");
    }
}
