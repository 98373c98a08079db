using System.Text;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines.Threads;

namespace DEngine.Simulation.Machines;

/// <summary>A command or batch that a caller has sent to a custom state machine.</summary>
/// <param name="command">The bytes as they are sent, including the state machine's name.</param>
/// <param name="earlierEntries">How many entries with the same bytes had been applied before it was sent.</param>
internal sealed class Proposal(byte[] command, int earlierEntries)
{
    public byte[] Command => command;

    public int EarlierEntries => earlierEntries;

    /// <summary>The only term in which the proposal may enter the log, or 0 if it is not fenced.</summary>
    public long Fence { get; set; }

    /// <summary>Whether the caller has been told that the proposal was definitely not applied.</summary>
    public bool IsRejected { get; set; }

    public bool IsAcknowledged { get; set; }
}

/// <summary>
/// Compares what callers send to a custom state machine, and what they are told, with what the replicas apply. Different callers may send the same bytes, so
/// each application must be matched by a proposal of its own.
/// </summary>
internal sealed class ProposalChecker(CommittedBranches branches, LateResultChecker? lateResults = null)
{
    private readonly SortedDictionary<string, SameCommand> _byCommand = new(StringComparer.Ordinal);
    private readonly Dictionary<LogPosition, AppliedEntry> _byPosition = [];

    public Proposal OnSending(byte[] command)
    {
        SameCommand same = Find(command);
        same.Proposals.Add(new Proposal(command, same.Entries.Count));
        return same.Proposals[^1];
    }

    /// <summary>Records the reply that one node's session keeps for an entry. A halted replica's reply differs from the other replicas'.</summary>
    public void OnApplied(LogPosition position, ReadOnlySpan<byte> command, ReadOnlySpan<byte> reply, bool isAccepted = false)
    {
        if (!_byPosition.TryGetValue(position, out AppliedEntry? entry))
        {
            _byPosition.Add(position, entry = new AppliedEntry(position, []));
            Find(command).Entries.Add(entry);
        }

        entry.IsAccepted |= isAccepted;
        if (!entry.HasReply(reply)) entry.Replies.Add(reply.ToArray());
    }

    /// <summary>Checks the reply that a caller has received.</summary>
    /// <returns>The first entry that the reply can be from.</returns>
    public LogPosition OnAcknowledged(string caller, Proposal proposal, ReadOnlySpan<byte> reply)
    {
        proposal.IsAcknowledged = true;
        List<AppliedEntry> entries = Find(proposal.Command).Entries;
        for (int i = proposal.EarlierEntries; i < entries.Count; i++)
        {
            if (!IsAllowed(proposal, entries[i])) continue;
            if (entries[i].HasReply(reply) || (entries[i].IsAccepted && lateResults!.AcceptsReply(entries[i].Position, reply.ToArray())))
                return entries[i].Position;
        }

        string fence = proposal.Fence == 0 ? "" : $" in term {proposal.Fence}";
        throw new ViolationException($"OWN {caller} received the reply {ReferenceReplica.Show(reply)}, but no replica gave it to that command{fence}");
    }

    /// <summary>Checks at the end of a run that no proposal was applied twice, after a rejection or outside its fence, and that none was lost.</summary>
    public void CheckLog()
    {
        foreach (SameCommand same in _byCommand.Values)
        {
            foreach (CommittedStates branch in branches.All) MatchEntries(same, branch);
            if (same.Proposals.Count(proposal => proposal.IsAcknowledged) is var acknowledged && acknowledged > same.Entries.Count)
                throw new ViolationException($"OWN a command was acknowledged {acknowledged} times, but applied only {same.Entries.Count} times");
        }
    }

    private static bool IsAllowed(Proposal proposal, AppliedEntry entry) => proposal.Fence == 0 || proposal.Fence == entry.Position.Term;

    /// <summary>
    /// Matches each entry of a branch with a distinct proposal. A fenced proposal is used first, because it cannot match an entry of a later term.
    /// </summary>
    private static void MatchEntries(SameCommand same, CommittedStates branch)
    {
        Dictionary<long, int> unusedByFence = [];
        int sent = 0;
        foreach ((int ordinal, AppliedEntry entry) in same.Entries.Index())
        {
            for (; sent < same.Proposals.Count && same.Proposals[sent] is var proposal && proposal.EarlierEntries <= ordinal; sent++)
            {
                if (!proposal.IsRejected) unusedByFence[proposal.Fence] = unusedByFence.GetValueOrDefault(proposal.Fence) + 1;
            }

            if (branch.Contains(entry.Position) && !TryUse(entry.Position.Term) && !TryUse(fence: 0))
                throw new ViolationException($"XO entry {entry.Position.Index} applies a command that was rejected, was fenced off or was already applied");
        }

        bool TryUse(long fence) => unusedByFence.GetValueOrDefault(fence) > 0 && unusedByFence[fence]-- > 0;
    }

    private SameCommand Find(ReadOnlySpan<byte> command)
    {
        string key = Encoding.Latin1.GetString(command);
        if (!_byCommand.TryGetValue(key, out SameCommand? same)) _byCommand.Add(key, same = new SameCommand([], []));
        return same;
    }

    /// <summary>The proposals and the entries with the same bytes, in the order in which they were sent and first applied.</summary>
    private sealed record SameCommand(List<Proposal> Proposals, List<AppliedEntry> Entries);

    private sealed record AppliedEntry(LogPosition Position, List<byte[]> Replies)
    {
        /// <summary>Whether a database's thread executes the command, so that its real reply comes later.</summary>
        public bool IsAccepted { get; set; }

        public bool HasReply(ReadOnlySpan<byte> reply)
        {
            foreach (byte[] known in Replies)
            {
                if (reply.SequenceEqual(known)) return true;
            }

            return false;
        }
    }
}
