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
using DEngine.Simulation.Excuses;
using DEngine.Simulation.Invariants.Answers;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Looks at every node after every event and throws a <see cref="ViolationException"/> at the first broken invariant. Knows what no node can know:
/// all of them at once, and the past.
/// </summary>
internal sealed class SafetyChecker(int nodeCount, CommittedBranches branches, CommandBooks commands, ExcuseBook excuses, Membership? formed)
{
    /// <summary>By a cluster's log, as docs/operating/recovery.md says.</summary>
    private const int LossesRemembered = 16;

    private readonly Dictionary<long, NodeId> _leaders = [];
    private readonly Dictionary<LogPosition, EntryIdentity> _entries = [];
    private readonly Dictionary<LogPosition, Entry> _appended = [];
    private readonly Dictionary<LogPosition, long> _committedInTerm = [];

    /// <summary>Committed entries that a leader has lacked, and was excused for.</summary>
    private readonly HashSet<LogPosition> _givenUp = [];
    private readonly Seen[] _seen = new Seen[nodeCount];
    private readonly List<(LogPosition Position, Membership Membership)> _memberships = formed is null ? [] : [(LogPosition.Origin, formed)];
    private DurableShadow[]? _shadows;

    private DurableShadow[] Disks => _shadows ??= [.. Enumerable.Range(0, nodeCount).Select(_ => new DurableShadow(last => branches.Of(last).Positions))];

    private List<LogPosition> Committed => branches.Current.Positions;

    /// <summary>Whether the first node has been told that the second one has lost what its disk held.</summary>
    public Func<NodeId, NodeId, bool>? HasBeenTold { get; set; }

    /// <summary>Whether a node's disk has been empty for so long that a leader which hears of it knows.</summary>
    public Func<NodeId, bool>? HasLongBeenEmpty { get; set; }

    /// <summary>Whether an operator has given up a node's log.</summary>
    public Func<NodeId, bool>? IsGivenUp { get; set; }

    /// <summary>How many terms have had a leader.</summary>
    public int Elections => _leaders.Count;

    /// <summary>How many entries are known to be committed.</summary>
    public int CommittedCount => Committed.Count;

    /// <summary>The committed entry at an index from 1 to <see cref="CommittedCount"/>.</summary>
    public LogPosition CommittedAt(long index) => Committed[(int)index - 1];

    /// <summary>The entries from index 1 up to a position, committed or not.</summary>
    public Entry[] EntriesThrough(LogPosition last)
    {
        var entries = new Entry[last.Index];
        for (; !branches.Contains(last); last = new LogPosition(_entries[last].PreviousTerm, last.Index - 1))
            entries[last.Index - 1] = _appended.TryGetValue(last, out Entry entry) ? entry : throw new ViolationException($"LM no node has appended {last}");
        for (int index = 1; index <= last.Index; index++) entries[index - 1] = branches.Of(last).EntryAt(index);
        return entries;
    }

    /// <summary>The cluster begins with a backup, whose entries count as committed.</summary>
    public void Inherit(IReadOnlyList<Entry> entries)
    {
        foreach (Entry entry in entries)
        {
            branches.Add(branches.Current, entry);
            _committedInTerm.Add(entry.Position, entry.Term);
        }
    }

    public DurableShadow DiskOf(int node) => Disks[node];

    /// <summary>The members of a cluster that was formed before the run; null: it is yet to be formed.</summary>
    public Membership? Formed => formed;

    /// <summary>Some log has named the members.</summary>
    public bool IsFormed => _memberships.Count > 0;

    /// <summary>The members as last committed; null: no cluster has been formed.</summary>
    public Membership? CommittedMembership => LastCommittedMembership() is >= 0 and var last ? _memberships[last].Membership : null;

    /// <summary>Every configuration that is in effect somewhere, or may yet be: the last that was committed, and all behind it, cut off or not.</summary>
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

    /// <summary>The configurations that have been committed, in order; also those that were lost later.</summary>
    public IEnumerable<Membership> CommittedMemberships => _memberships.Where(known => branches.Contains(known.Position)).Select(known => known.Membership);

    private bool IsCommitted(LogPosition position) => branches.Current.Contains(position);

    private int LastCommittedMembership() => _memberships.FindLastIndex(known => IsCommitted(known.Position));

    /// <summary>The last configuration that a log holds, in its entries or before them; null: none.</summary>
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

    /// <summary>What the last committed configuration on a node's disk says of a member; null: there is none on it, or it is no member there.</summary>
    public Member? CommittedMemberOn(int holder, NodeId member)
    {
        int last = _memberships.FindLastIndex(known => known.Position.Index == 0
            || (IsCommitted(known.Position) && Disks[holder].Holds(known.Position)));
        return last < 0 ? null : _memberships[last].Membership.Find(member);
    }

    /// <summary>By the last configuration on a disk no other node has a vote: a node that runs on it leads without asking any.</summary>
    public bool IsAlone(NodeId node, DurableShadow disk)
    {
        int last = _memberships.FindLastIndex(known => known.Position.Index == 0 || disk.Holds(known.Position));
        return last >= 0 && _memberships[last].Membership.IsQuorum(voter => voter == node);
    }

    /// <summary>How many configurations have been in any log.</summary>
    public int MembershipCount => _memberships.Count;

    /// <summary>Some configuration has a member with this directory.</summary>
    public bool Knows(NodeIdentity identity)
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

    /// <summary>Some configuration has a voter with this directory: its word may have been counted.</summary>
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
    /// Some configuration has the node as a member on this directory; or on one that it does not know yet, as it has a node that has just joined.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="identity">The directory.</param>
    /// <param name="from">How many configurations are too old to matter.</param>
    public bool MayMean(NodeId node, NodeIdentity identity, int from)
    {
        foreach ((_, Membership membership) in _memberships.Skip(from))
        {
            if (membership.Find(node) is { } member && (member.Identity.IsNone || member.Identity == identity)) return true;
        }

        return false;
    }

    /// <summary>A disk has been replaced by an empty one: what it held was held, and what its node has promised, another one has.</summary>
    public void OnWiped(int position)
    {
        Disks[position].OnWiped();
        _seen[position] = default;
    }

    /// <summary>Another directory is on a node's disk, or an older image of its own.</summary>
    public void OnReplaced(int position, DurableShadow directory)
    {
        Disks[position].OnReplacedBy(directory);
        _seen[position] = default;
    }

    /// <summary>A node has appended entries (they are in its log, not yet durable): log matching.</summary>
    public void OnAppended(Node node, PersistBatch batch)
    {
        foreach (Entry fill in batch.Fills) JudgeEntry(node, fill);
        foreach (ref readonly Entry entry in batch.Entries) JudgeEntry(node, entry);
        if (batch.TruncateFrom is { } from && IsGivenUp!(node.Id)) JudgeTruncation(node, from);
    }

    /// <summary>A node keeps committed entries that were given up while it was away: it may have the only copy (Y7).</summary>
    private void JudgeTruncation(Node node, long from)
    {
        RaftLog log = node.Raft.Log;
        DurableShadow disk = Disks[(int)node.Id.Value - 1];
        foreach (LogPosition entry in _givenUp.Where(entry => entry.Index >= from && disk.Holds(entry) && !disk.HasRegained(entry)).Order())
        {
            if (!Has(log, entry) && CountBranchesSince(entry) <= LossesRemembered)
                throw new ViolationException($"REC {node.Id} replaces {entry}, which was committed, and given up while it was away");
        }
    }

    private int CountBranchesSince(LogPosition entry) =>
        _memberships.Where(known => known.Position > entry).DistinctBy(known => known.Membership.History.Branch).Count();

    private bool Has(RaftLog log, LogPosition committed) =>
        committed.Index < log.Base.Index ? branches.Of(log.Base).Contains(committed) : log.Contains(committed);

    /// <summary>What a disk gives back is what was appended at that position, byte for byte.</summary>
    private void JudgeContent(NodeId node, RaftLog log)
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

    private void JudgeEntry(Node node, in Entry entry)
    {
        // What precedes it may be in a snapshot by now; then its term is that of the committed entry there.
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

    /// <summary>The term of the entry before one that some node has appended; null: none has.</summary>
    public long? PreviousTermOf(LogPosition position) => _entries.TryGetValue(position, out EntryIdentity known) ? known.PreviousTerm : null;

    public void OnRoleChange(Node node, RoleChange change)
    {
        if (change.To != Role.Leader) return;
        if (!_leaders.TryAdd(change.Term, node.Id))
            throw new ViolationException($"ES term {change.Term} begins to be led twice: by {_leaders[change.Term]} and by {node.Id}");

        // Late votes may elect a leader of a past term: it owes only what was committed in terms before its own (paper §5.4.3).
        RaftLog log = node.Raft.Log;
        excuses.Losses.OnElected(change.Term);
        List<LogPosition> missing = Committed.FindAll(position => !Has(log, position) && _committedInTerm[position] < change.Term);
        if (missing.Count == 0) return;
        LogPosition last = log.LastAtOrBelow(log.LastIndex, change.Term - 1);
        if (!excuses.Losses.ExcusesLeader(log, last)) throw new ViolationException($"LC {node.Id} leads term {change.Term} without committed entry {missing[0]}");
        _givenUp.UnionWith(missing.Where(position => position > last));
    }

    /// <summary>A node starts (again): what it may forget is forgotten here too, and what its disk gives back is judged.</summary>
    public void OnRecovered(int position, NodeId node, NodeRecovery recovery)
    {
        JudgeBase(node, recovery.Snapshot.Last);
        JudgeBase(node, recovery.Log.Base);
        JudgeContent(node, recovery.Log);
        Disks[position].OnRecovered(node, recovery);
        _seen[position] = new Seen(_seen[position].Term, 0, 0);
    }

    /// <summary>A snapshot is durable on a node, which has written it or taken it over.</summary>
    public void OnSnapshot(int position, NodeId node, SnapshotId snapshot, bool isOwn)
    {
        JudgeBase(node, snapshot.Last);
        Disks[position].OnSnapshot(snapshot.Last, isOwn);
    }

    /// <summary>What ends a snapshot, or comes before a log, is the entry that all nodes hold to be committed there.</summary>
    private void JudgeBase(NodeId node, LogPosition last)
    {
        if (branches.Contains(last)) return;
        if (last.Index > Committed.Count) throw new ViolationException($"SNAP {node} has dropped entries up to {last}; only {Committed.Count} are committed");
        throw new ViolationException($"SNAP {node} has a snapshot up to {last} where {CommittedAt(last.Index)} is committed");
    }

    /// <summary>Compares a node with its own past and with the others.</summary>
    public void Check(int position, Node node)
    {
        ref Seen seen = ref _seen[position];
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
            && !IsProvedByDurableFiles(node, new LogPosition(committed, raft.CommitIndex)))
        {
            throw new ViolationException($"CT {node.Id} leads term {term} and has committed up to {raft.CommitIndex}, an entry of term {committed}");
        }

        if (raft.Log.Base.Index > seen.Commit) JudgeBase(node.Id, raft.Log.Base);
        for (long index = Math.Max(seen.Commit, raft.Log.Base.Index) + 1; index <= raft.CommitIndex; index++) OnCommitted(node, raft.Log[index]);
        seen = new Seen(Disks[position].HardState.Term, raft.CommitIndex, node.AppliedIndex);
    }

    /// <summary>
    /// A node may commit the last entry in the files of a durable state machine again, whatever its term (U15). The files may come from another history, so
    /// this checker must have seen that very entry committed before.
    /// </summary>
    private bool IsProvedByDurableFiles(Node node, LogPosition position) => branches.Contains(position)
        && (position.Index <= node.Raft.Log.Base.Index || branches.Of(position).EntryAt(position.Index).Stamp == node.Raft.Log[position.Index].Stamp)
        && node.Machines?.Set.Replicas.ToArray().Any(replica => replica.Code?.Durable?.Replay?.Last?.Position == position) == true;

    /// <summary>The entry that a node holds to be committed at an index is the one that all nodes hold to be.</summary>
    private void OnCommitted(Node node, in Entry entry)
    {
        LogPosition position = entry.Position;
        if (branches.Contains(position)) return;
        node.Raft.Log.TryTermAt(position.Index - 1, out long term);
        var previous = new LogPosition(term, position.Index - 1);
        if (!branches.Contains(previous)) throw new ViolationException($"CI {node.Id} committed {position} before its predecessor");
        CommittedStates branch = previous == branches.Current.Last ? branches.Current : BranchOff(node, previous, position);
        JudgeQuorum(node, entry);
        branches.Add(branch, entry);
        _committedInTerm.Add(position, node.Raft.Term);
        commands.Rejections.OnCommitted(position, hasEffect: branch.At(position.Index).Outcome.Status == ModelOutcome.Applied);
        if (branch != branches.Current) return;
        commands.OnCommitted(entry);
        excuses.Losses.OnCommitted(position);
    }

    /// <summary>An entry is committed that does not follow the last one: only after an accepted loss, by the new leader or by one that was given up.</summary>
    private CommittedStates BranchOff(Node node, LogPosition previous, LogPosition position)
    {
        RaftNode raft = node.Raft;
        LogPosition last = branches.Current.Last;
        bool isNewer = raft.Term > _committedInTerm[last];
        if (!(isNewer ? excuses.Losses.ExcusesFork(raft.Term) : excuses.Losses.ExcusesCommit(node.Id, raft.Term)))
            throw new ViolationException($"CI {node.Id} committed {position} where {CommittedAt(Math.Min(position.Index, last.Index))} was committed before");
        if (!isNewer) return branches.Aside(branches.Of(previous), previous.Index);
        branches.Fork(branches.Of(previous), previous.Index);
        return branches.Current;
    }

    /// <summary>A node has committed an entry that a quorum holds durably.</summary>
    private void JudgeQuorum(Node node, Entry entry)
    {
        LogPosition position = entry.Position;
        if (IsDecided(node, entry, voter => Disks[(int)voter.Id.Value - 1].Holds(position))) return;
        if (excuses.ExcusesQuorum(node.Id, position, isHeld => IsDecided(node, entry, isHeld))) return;
        IEnumerable<string> holders = Enumerable.Range(0, nodeCount).Where(holder => Disks[holder].Holds(position)).Select(holder => $"n{holder + 1}");
        throw new ViolationException($"CQ {node.Id} committed {position}, which only {string.Join(' ', holders)} hold durably, of the members {node.Raft.Membership}");
    }

    /// <summary>A leader has appended which nodes are members from there on; by what right, <see cref="MembershipChecker"/> asks.</summary>
    private void OnMembership(Node node, in Entry entry)
    {
        Membership next = MembershipFormat.TryRead(entry.Payload.Span) ?? throw new ViolationException($"CFG {node.Id} appends {entry}, which is no configuration");
        foreach (NodeId voter in next.Voters)
        {
            bool isNews = !node.Raft.MembershipAt(entry.Index - 1).IsVoter(voter);
            if (isNews && HasLongBeenEmpty!(voter) && HasBeenTold!(node.Id, voter))
                throw new ViolationException($"CFG {node.Id} makes a voter of {voter}, and knows that its disk is empty");
        }

        _memberships.Add((entry.Position, next));
    }

    /// <summary>
    /// Whether the nodes that hold an entry are a quorum: of the configuration in effect there, or of one in a later entry that its leader may have appended
    /// meanwhile. Not for an entry that is itself a configuration: the next one comes when that is committed. Counted here, not by the engine's own rule.
    /// </summary>
    private bool IsDecided(Node node, in Entry entry, Func<Member, bool> isHeld) =>
        Majorities.Agree(node.Raft.MembershipAt(entry.Index), isHeld)
        || (entry.Kind != EntryKind.Membership && (Majorities.Agree(node.Raft.Membership, isHeld) || IsDecidedLater(entry.Index, isHeld)));

    private bool IsDecidedLater(long index, Func<Member, bool> isHeld) =>
        _memberships.Exists(later => later.Position.Index > index && Majorities.Agree(later.Membership, isHeld));

    private readonly record struct Seen(long Term, long Commit, long Applied);

    private readonly record struct EntryIdentity(EntryKind Kind, uint Checksum, int Length, long PreviousTerm)
    {
        public bool StandsFor(EntryIdentity known) =>
            this == known || (Kind == EntryKind.Omitted && known.Kind != EntryKind.Membership && PreviousTerm == known.PreviousTerm);
    }
}
