using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Exemptions;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks every node after every event, and throws a <see cref="ViolationException"/> at the first violated invariant. Unlike any node, it sees all nodes at
/// once, and remembers the past.
/// </summary>
internal sealed class SafetyChecker(int nodeCount, CommittedBranches branches, CommandOutcomeChecker commands, ExemptionTracker exemptions, Membership? formed)
{
    /// <summary>The number of accepted data losses that a cluster's log remembers, as documented in docs/operating/recovery.md.</summary>
    private const int LossesRemembered = 16;

    private readonly Dictionary<long, NodeId> _leaders = [];
    private readonly Dictionary<LogPosition, EntryIdentity> _entries = [];
    private readonly Dictionary<LogPosition, Entry> _appended = [];
    private readonly Dictionary<LogPosition, long> _committedInTerm = [];

    /// <summary>The committed entries that a leader lacked under an exemption.</summary>
    private readonly HashSet<LogPosition> _givenUp = [];
    private readonly Seen[] _lastObserved = new Seen[nodeCount];
    private readonly List<(LogPosition Position, Membership Membership)> _memberships = formed is null ? [] : [(LogPosition.Origin, formed)];
    private DurableShadow[]? _shadows;

    private DurableShadow[] Disks => _shadows ??= [.. Enumerable.Range(0, nodeCount).Select(_ => new DurableShadow(last => branches.Of(last).Positions))];

    private List<LogPosition> Committed => branches.Current.Positions;

    /// <summary>Returns whether the first node has been notified that the second one has lost what its disk held.</summary>
    public Func<NodeId, NodeId, bool>? HasBeenNotified { get; set; }

    /// <summary>Returns whether a node's disk has been empty for so long that a leader which hears from the node must know.</summary>
    public Func<NodeId, bool>? HasLongBeenEmpty { get; set; }

    /// <summary>Returns whether an operator has discarded a node's log by accepting a data loss.</summary>
    public Func<NodeId, bool>? IsGivenUp { get; set; }

    /// <summary>The number of terms that have had a leader.</summary>
    public int Elections => _leaders.Count;

    /// <summary>The number of entries that are known to be committed.</summary>
    public int CommittedCount => Committed.Count;

    /// <summary>The committed entry at an index from 1 to <see cref="CommittedCount"/>.</summary>
    public LogPosition CommittedAt(long index) => Committed[(int)index - 1];

    /// <summary>Returns the entries from index 1 up to a position, whether or not they are committed.</summary>
    public Entry[] EntriesThrough(LogPosition last)
    {
        var entries = new Entry[last.Index];
        for (; !branches.Contains(last); last = new LogPosition(_entries[last].PreviousTerm, last.Index - 1))
            entries[last.Index - 1] = _appended.TryGetValue(last, out Entry entry) ? entry : throw new ViolationException($"LM no node has appended {last}");
        for (int index = 1; index <= last.Index; index++) entries[index - 1] = branches.Of(last).EntryAt(index);
        return entries;
    }

    /// <summary>Records that the cluster starts from a backup, whose entries count as committed.</summary>
    public void Inherit(IReadOnlyList<Entry> entries)
    {
        foreach (Entry entry in entries)
        {
            branches.Add(branches.Current, entry);
            _committedInTerm.Add(entry.Position, entry.Term);
        }
    }

    public DurableShadow DiskOf(int node) => Disks[node];

    /// <summary>The membership of a cluster that was formed before the run, or null if the cluster has yet to be formed.</summary>
    public Membership? Formed => formed;

    /// <summary>Whether any log has listed the members.</summary>
    public bool IsFormed => _memberships.Count > 0;

    /// <summary>The last committed membership, or null if no cluster has been formed.</summary>
    public Membership? CommittedMembership => LastCommittedMembership() is >= 0 and var last ? _memberships[last].Membership : null;

    /// <summary>
    /// Every configuration that is in effect somewhere, or may still take effect: the last committed one and all later ones, even if they were truncated.
    /// </summary>
    public IEnumerable<Membership> PossibleMemberships
    {
        get
        {
            int last = LastCommittedMembership();
            long from = last < 0 ? 0 : _memberships[last].Position.Index;
            if (last >= 0) yield return _memberships[last].Membership;
            foreach ((LogPosition position, Membership membership) in _memberships)
            {
                if (position.Index > from || last < 0) yield return membership;
            }
        }
    }

    /// <summary>The configurations that have been committed, in order, including those that were lost later.</summary>
    public IEnumerable<Membership> CommittedMemberships => _memberships.Where(known => branches.Contains(known.Position)).Select(known => known.Membership);

    private bool IsCommitted(LogPosition position) => branches.Current.Contains(position);

    private int LastCommittedMembership() => _memberships.FindLastIndex(known => IsCommitted(known.Position));

    /// <summary>Returns the last configuration that a log holds, in its entries or before its base, or null if there is none.</summary>
    public (LogPosition Position, Membership Membership)? MembershipIn(RaftLog log)
    {
        for (int i = _memberships.Count - 1, found = -1; ; i--)
        {
            if (i < 0) return found < 0 ? null : _memberships[found];
            LogPosition position = _memberships[i].Position;
            if (position.Index == 0 || (found >= 0 && position.Index <= _memberships[found].Position.Index)) continue;
            if (position.Index <= log.Base.Index ? branches.Of(log.Base).Contains(position) : log.Contains(position)) found = i;
        }
    }

    /// <summary>
    /// Returns a member's record in the last committed configuration on a node's disk, or null if the disk has no such configuration or it does not list the
    /// member.
    /// </summary>
    public Member? CommittedMemberOn(int holder, NodeId member)
    {
        int last = _memberships.FindLastIndex(known => known.Position.Index == 0
            || (IsCommitted(known.Position) && Disks[holder].Holds(known.Position)));
        return last < 0 ? null : _memberships[last].Membership.Find(member);
    }

    /// <summary>
    /// Returns true if the node alone is a quorum in the last configuration on a disk, so that it would become leader on that disk without asking any other
    /// node.
    /// </summary>
    public bool IsAlone(NodeId node, DurableShadow disk)
    {
        int last = _memberships.FindLastIndex(known => known.Position.Index == 0 || disk.Holds(known.Position));
        return last >= 0 && _memberships[last].Membership.IsQuorum(voter => voter == node);
    }

    /// <summary>The number of configurations that have been in any log.</summary>
    public int MembershipCount => _memberships.Count;

    /// <summary>Returns true if any configuration has a member with this directory.</summary>
    public bool HasListedDirectory(NodeIdentity identity)
    {
        foreach ((_, Membership membership) in _memberships)
        {
            foreach (ref readonly Member member in membership.Members)
            {
                if (member.Identity == identity) return true;
            }
        }

        return false;
    }

    /// <summary>Returns true if any configuration has a voter with this directory, whose acknowledgments may therefore have been counted.</summary>
    public bool IsVoter(NodeIdentity identity)
    {
        foreach ((_, Membership membership) in _memberships)
        {
            foreach (ref readonly Member member in membership.Members)
            {
                if (member.Identity == identity && member.Role != MembershipRole.Learner) return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Returns true if any configuration lists the node as a member on this directory, or on a directory that is not known yet, as for a node that has just
    /// joined.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="identity">The directory.</param>
    /// <param name="from">The number of configurations to skip because they are too old to matter.</param>
    public bool MayListDirectory(NodeId node, NodeIdentity identity, int from)
    {
        foreach ((_, Membership membership) in _memberships.Skip(from))
        {
            if (membership.Find(node) is { } member && (member.Identity.IsNone || member.Identity == identity)) return true;
        }

        return false;
    }

    /// <summary>
    /// Records that a disk was replaced by an empty one. What it held still counts as having been held, and its node's earlier promises are treated as those of
    /// another node.
    /// </summary>
    public void OnWiped(int position)
    {
        Disks[position].OnWiped();
        _lastObserved[position] = default;
    }

    /// <summary>Records that a node's disk now has another directory, or a stale copy of its own.</summary>
    public void OnReplaced(int position, DurableShadow directory)
    {
        Disks[position].OnReplacedBy(directory);
        _lastObserved[position] = default;
    }

    /// <summary>Checks the Log Matching property for entries that a node has appended. They are in its log, but not yet durable.</summary>
    public void OnAppended(Node node, PersistBatch batch)
    {
        foreach (Entry fill in batch.Fills) CheckEntry(node, fill);
        foreach (ref readonly Entry entry in batch.Entries) CheckEntry(node, entry);
        if (batch.TruncateFrom is { } from && IsGivenUp!(node.Id)) CheckTruncation(node, from);
    }

    /// <summary>
    /// Checks that a node keeps committed entries that the cluster discarded while the node was unreachable, because it may have the only copy (Y7).
    /// </summary>
    private void CheckTruncation(Node node, long from)
    {
        RaftLog log = node.Raft.Log;
        DurableShadow disk = Disks[(int)node.Id.Value - 1];
        foreach (LogPosition entry in _givenUp.Where(entry => entry.Index >= from && disk.Holds(entry) && !disk.HasRegained(entry)).Order())
        {
            if (!Has(log, entry) && CountBranchesSince(entry) <= LossesRemembered)
                throw new ViolationException($"REC {node.Id} replaces {entry}, which was committed and then discarded while the node was unavailable");
        }
    }

    private int CountBranchesSince(LogPosition entry) =>
        _memberships.Where(known => known.Position > entry).DistinctBy(known => known.Membership.History.Branch).Count();

    private bool Has(RaftLog log, LogPosition committed) =>
        committed.Index < log.Base.Index ? branches.Of(log.Base).Contains(committed) : log.Contains(committed);

    /// <summary>Checks that each entry read back from a disk is, byte for byte, what was appended at that position.</summary>
    private void CheckContent(NodeId node, RaftLog log)
    {
        for (long index = log.FirstIndex; index <= log.LastIndex; index++)
        {
            Entry entry = log[index];
            if (!_entries.TryGetValue(entry.Position, out EntryIdentity known)) continue;
            EntryIdentity found = IdentityOf(entry, known.PreviousTerm);
            if (!found.StandsFor(known)) throw new ViolationException($"LM {node} reads back entry {entry.Position} as {found}; it was appended as {known}");
        }
    }

    private static EntryIdentity IdentityOf(in Entry entry, long previousTerm) =>
        new(entry.Kind, Crc32C.Compute(entry.Payload.Span), entry.Payload.Length, previousTerm);

    private void CheckEntry(Node node, in Entry entry)
    {
        // The preceding entry may be in a snapshot by now. Its term is then that of the committed entry at that index.
        if (!node.Raft.Log.TryTermAt(entry.Index - 1, out long previousTerm) && entry.Index > 1)
            previousTerm = branches.Of(node.Raft.Log.Base).PositionAt(entry.Index - 1).Term;
        EntryIdentity identity = IdentityOf(entry, previousTerm);
        if (!_entries.TryGetValue(entry.Position, out EntryIdentity known))
        {
            _entries.Add(entry.Position, identity);
            _appended.Add(entry.Position, entry);
            commands.Rejections.OnAppended(entry);
            if (entry.Kind == EntryKind.Membership) OnMembership(node, entry);
        }
        else if (!identity.StandsFor(known))
        {
            throw new ViolationException($"LM {node.Id}: entry {entry.Position} is {identity}, elsewhere it is {known}");
        }
    }

    /// <summary>Returns the term of the entry that precedes <paramref name="position"/>, or null if no node has appended an entry at that position.</summary>
    public long? PreviousTermOf(LogPosition position) => _entries.TryGetValue(position, out EntryIdentity known) ? known.PreviousTerm : null;

    public void OnRoleChange(Node node, RoleChange change)
    {
        if (change.To != Role.Leader) return;
        if (!_leaders.TryAdd(change.Term, node.Id))
            throw new ViolationException($"ES term {change.Term} has two leaders: {_leaders[change.Term]} and {node.Id}");

        // Delayed votes may elect a leader of a past term. Only the entries that were committed in terms before its own are required to be in its log (paper
        // §5.4.3).
        RaftLog log = node.Raft.Log;
        exemptions.Losses.OnElected(change.Term);
        List<LogPosition> missing = Committed.FindAll(position => !Has(log, position) && _committedInTerm[position] < change.Term);
        if (missing.Count == 0) return;
        LogPosition last = log.LastAtOrBelow(log.LastIndex, change.Term - 1);
        if (!exemptions.Losses.ExemptsLeader(log, last))
            throw new ViolationException($"LC {node.Id} leads term {change.Term} without committed entry {missing[0]}");
        _givenUp.UnionWith(missing.Where(position => position > last));
    }

    /// <summary>Checks what a starting node recovered from its disk, and forgets the volatile state that the node may forget too.</summary>
    public void OnRecovered(int position, NodeId node, NodeRecovery recovery)
    {
        CheckBase(node, recovery.Snapshot.Last);
        CheckBase(node, recovery.Log.Base);
        CheckContent(node, recovery.Log);
        Disks[position].OnRecovered(node, recovery);
        _lastObserved[position] = new Seen(_lastObserved[position].Term, 0, 0);
    }

    /// <summary>Records that a snapshot is durable on a node, which has either written or received it.</summary>
    public void OnSnapshot(int position, NodeId node, SnapshotId snapshot, bool isOwn)
    {
        CheckBase(node, snapshot.Last);
        Disks[position].OnSnapshot(snapshot.Last, isOwn);
    }

    /// <summary>Checks that the last entry of a snapshot, or the base of a log, is the entry that all nodes consider committed at that index.</summary>
    private void CheckBase(NodeId node, LogPosition last)
    {
        if (branches.Contains(last)) return;
        if (last.Index > Committed.Count) throw new ViolationException($"SNAP {node} has dropped entries up to {last}; only {Committed.Count} are committed");
        throw new ViolationException($"SNAP {node} has a snapshot up to {last} where {CommittedAt(last.Index)} is committed");
    }

    /// <summary>Compares a node with its own past and with the others.</summary>
    public void Check(int position, Node node)
    {
        ref Seen seen = ref _lastObserved[position];
        RaftNode raft = node.Raft;
        long term = raft.Term;
        if (raft.DurableTicket == raft.LastTicket && term < seen.Term)
            throw new ViolationException($"MON {node.Id}: term fell from {seen.Term} to {term}");
        if (raft.CommitIndex < seen.Commit)
            throw new ViolationException($"MON {node.Id}: commit index fell from {seen.Commit} to {raft.CommitIndex}");
        if (node.AppliedIndex < seen.Applied)
            throw new ViolationException($"MON {node.Id}: applied index fell from {seen.Applied} to {node.AppliedIndex}");
        if (node.AppliedIndex > raft.CommitIndex)
            throw new ViolationException($"SMS {node.Id}: applied {node.AppliedIndex} beyond commit index {raft.CommitIndex}");
        if (raft.IsLeader && raft.CommitIndex > seen.Commit && raft.Log.TryTermAt(raft.CommitIndex, out long committed) && committed != term
            && !MayCommitAgain(node, new LogPosition(committed, raft.CommitIndex)))
        {
            throw new ViolationException($"CT {node.Id} leads term {term} and has committed up to {raft.CommitIndex}, an entry of term {committed}");
        }

        if (raft.Log.Base.Index > seen.Commit) CheckBase(node.Id, raft.Log.Base);
        for (long index = Math.Max(seen.Commit, raft.Log.Base.Index) + 1; index <= raft.CommitIndex; index++) OnCommitted(node, raft.Log[index]);
        seen = new Seen(Disks[position].HardState.Term, raft.CommitIndex, node.AppliedIndex);
    }

    /// <summary>
    /// Returns true if this checker has seen that very entry committed before, and the node has a durable state machine. Its files, or a peer's copy of its
    /// state, can prove that to a leader, which then commits the entry again even if it is from an earlier term (U15).
    /// </summary>
    private bool MayCommitAgain(Node node, LogPosition position) => branches.Contains(position)
        && (position.Index <= node.Raft.Log.Base.Index || branches.Of(position).EntryAt(position.Index).Stamp == node.Raft.Log[position.Index].Stamp)
        && node.Machines?.Set.Replicas.ToArray().Any(replica => replica.Code?.Durable is not null) == true;

    /// <summary>Checks that the entry which a node considers committed at an index is the one that all nodes consider committed there.</summary>
    private void OnCommitted(Node node, in Entry entry)
    {
        LogPosition position = entry.Position;
        if (branches.Contains(position)) return;
        node.Raft.Log.TryTermAt(position.Index - 1, out long term);
        var previous = new LogPosition(term, position.Index - 1);
        if (!branches.Contains(previous)) throw new ViolationException($"CI {node.Id} committed {position} before its predecessor");
        CommittedStates branch = previous == branches.Current.Last ? branches.Current : BranchOff(node, previous, position);
        CheckQuorum(node, entry);
        branches.Add(branch, entry);
        _committedInTerm.Add(position, node.Raft.Term);
        commands.Rejections.OnCommitted(position, hasEffect: branch.At(position.Index).Outcome.Status == ModelOutcome.Applied);
        if (branch != branches.Current) return;
        commands.OnCommitted(entry);
        exemptions.Losses.OnCommitted(position);
    }

    /// <summary>
    /// Starts a branch for a committed entry that does not follow the last committed one. This is allowed only after an accepted data loss, either for the new
    /// leader or for a leader whose log was discarded.
    /// </summary>
    private CommittedStates BranchOff(Node node, LogPosition previous, LogPosition position)
    {
        RaftNode raft = node.Raft;
        LogPosition last = branches.Current.Last;
        bool isNewer = raft.Term > _committedInTerm[last];
        if (!(isNewer ? exemptions.Losses.ExemptsFork(raft.Term) : exemptions.Losses.ExemptsCommit(node.Id, raft.Term)))
            throw new ViolationException($"CI {node.Id} committed {position} where {CommittedAt(Math.Min(position.Index, last.Index))} was committed before");
        if (!isNewer) return branches.CreateSideBranch(branches.Of(previous), previous.Index);
        branches.Fork(branches.Of(previous), previous.Index);
        return branches.Current;
    }

    /// <summary>Checks that a quorum durably holds an entry that a node has committed.</summary>
    private void CheckQuorum(Node node, Entry entry)
    {
        LogPosition position = entry.Position;
        if (IsHeldByQuorum(node, entry, voter => Disks[(int)voter.Id.Value - 1].Holds(position))) return;
        if (exemptions.ExemptsQuorum(node.Id, position, isHeld => IsHeldByQuorum(node, entry, isHeld))) return;
        IEnumerable<string> holders = Enumerable.Range(0, nodeCount).Where(holder => Disks[holder].Holds(position)).Select(holder => $"n{holder + 1}");
        throw new ViolationException(
            $"CQ {node.Id} committed {position}, which only {string.Join(' ', holders)} hold durably, of the members {node.Raft.Membership}");
    }

    /// <summary>Records a membership entry that a leader has appended. <see cref="MembershipChecker"/> checks whether the change is justified.</summary>
    private void OnMembership(Node node, in Entry entry)
    {
        Membership next = MembershipFormat.TryRead(entry.Payload.Span)
            ?? throw new ViolationException($"CFG {node.Id} appends {entry}, which is not a configuration");
        foreach (NodeId voter in next.Voters)
        {
            bool isNews = !node.Raft.MembershipAt(entry.Index - 1).IsVoter(voter);
            if (isNews && HasLongBeenEmpty!(voter) && HasBeenNotified!(node.Id, voter))
                throw new ViolationException($"CFG {node.Id} makes {voter} a voter, although it knows that the node's disk is empty");
        }

        _memberships.Add((entry.Position, next));
    }

    /// <summary>
    /// Returns true if the nodes that hold an entry are a quorum, either of the configuration in effect at that entry or of a later one that the leader may
    /// have appended in the meantime. Later configurations do not count for an entry that is itself a configuration, because the next one is appended only
    /// after it is committed. The quorum is computed independently of the engine.
    /// </summary>
    private bool IsHeldByQuorum(Node node, in Entry entry, Func<Member, bool> isHeld) =>
        Majorities.Agree(node.Raft.MembershipAt(entry.Index), isHeld)
        || (entry.Kind != EntryKind.Membership && (Majorities.Agree(node.Raft.Membership, isHeld) || IsHeldByLaterQuorum(entry.Index, isHeld)));

    private bool IsHeldByLaterQuorum(long index, Func<Member, bool> isHeld) =>
        _memberships.Exists(later => later.Position.Index > index && Majorities.Agree(later.Membership, isHeld));

    private readonly record struct Seen(long Term, long Commit, long Applied);

    private readonly record struct EntryIdentity(EntryKind Kind, uint Checksum, int Length, long PreviousTerm)
    {
        public bool StandsFor(EntryIdentity known) =>
            this == known || (Kind == EntryKind.Omitted && known.Kind != EntryKind.Membership && PreviousTerm == known.PreviousTerm);
    }
}
