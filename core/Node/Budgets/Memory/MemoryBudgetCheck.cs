using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.Writes;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Memory;

/// <summary>
/// Keeps the store within the memory budget of every voter that reports to the leader. A committed entry must be applied, so a write that does not fit is
/// rejected before it enters the log (S5). Followers report their budgets instead of their free memory, because the leader already has the state that they will
/// have.
/// </summary>
internal sealed class MemoryBudgetCheck(RaftNode raft, Func<StoreEngine?> store, PendingWriteTracker ledger, NodeOptions options, MessageSender sender)
{
    /// <summary>The number of missed notices after which a voter is no longer considered. Otherwise a dead voter would limit the cluster forever.</summary>
    private const int MissedNoticesMax = 5;

    /// <summary>
    /// If history exceeds this node's limit by more than that limit divided by this number, the leader is assumed to have applied a higher limit.
    /// </summary>
    private const int ExcessDivisor = 4;

    private readonly List<Voter> _voters = [];
    private readonly ClientCompactions _compactions = new();

    /// <summary>Whether each member has pages, as it last reported to this node.</summary>
    private readonly Dictionary<NodeId, bool> _hasPages = [];

    /// <summary>The size of history when this leader last knew for every member whether it has pages, or when it became the leader.</summary>
    private long _knownHistoryBytes;
    private (MemoryNotice Notice, TimeSpan At) _lastNotice;

    /// <summary>The growth that the commands of earlier leaders may cause, until they are applied.</summary>
    private (long Term, StoreSize Growth) _inherited;

    /// <summary>The memory budget, or null if there is none.</summary>
    public MemoryBudget? Budget { get; set; } = options.Memory;

    /// <summary>The configured budget, which <see cref="Budget"/> may replace while the node runs.</summary>
    public MemoryBudget? Configured => options.Memory;

    /// <summary>The number of commands that this node has rejected as the leader, because a voter had no memory for them.</summary>
    public long Rejections { get; private set; }

    /// <summary>The voter that had no memory for the last rejected command.</summary>
    public NodeId FullNode { get; private set; }

    /// <summary>The bytes that count against this node's <see cref="MemoryBudget.DataBytes"/>.</summary>
    public long DataBytes => Budget is { } budget && store() is { } engine ? DataBytesIn(budget, engine) : 0;

    /// <summary>The memory that history uses beyond its own share. History may use the memory that the data leaves free.</summary>
    public long HistoryExcessBytes
    {
        get
        {
            if (Budget is not { } budget || store()?.Keys is not { } keys) return 0;
            long excess = Math.Max(0, budget.BytesOf(keys.HistorySize) - budget.HistoryBytes);
            return excess + ((MemoryBudget.DeletedKeyFactor - 1) * Math.Min(excess, keys.DeletedSize.IndexBytes));
        }
    }

    /// <summary>The limit of <see cref="DataBytes"/>, or 0 if there is none.</summary>
    public long DataBytesMax => Budget is not { } budget ? 0 : budget.DataBytes * (raft.Membership.HasOtherDataMember(raft.Id) ? 1 : budget.DataFactorAlone);

    /// <summary>The value of <see cref="DataBytes"/> from which this node rejects new data. On a leader, it is lower if a voter has less free memory.</summary>
    public long RejectionThresholdBytes
    {
        get
        {
            long limit = DataBytesMax;
            if (limit == 0 || !raft.IsLeader || store() is not { } engine) return limit;
            foreach (Voter voter in _voters) limit = Math.Min(limit, Math.Max(1, DataBytes + voter.Budget.DataBytes - DataBytesIn(voter.Budget, engine)));
            return limit;
        }
    }

    /// <summary>
    /// Whether there is a burst: a temporary excess of memory use that a commit, a compaction or a snapshot will free. Puts or deletions may have to wait
    /// until then.
    /// </summary>
    public bool IsBursting => ArePutsBursting || ledger.DeletionBytes > 0 || ledger.Growth.IndexBytes > DeletionBytesMax;

    /// <summary>The history limit that a leader enforces, or 0 if there is none.</summary>
    public long HistoryBytesMax
    {
        get
        {
            long bound = !options.Store.YieldsToBudget ? options.Store.HistoryBytesMax
                : IsCompactionLeftToClient ? options.Store.ClientHistoryBytesMax : HaveAllPages() switch
                {
                    true => options.Store.PagedHistoryBytesMax,
                    false => options.Store.HistoryBytesMax,

                    // A failover must not discard the existing history, but history must not grow beyond what an unreachable member can hold either.
                    null =>
                        Math.Clamp(_knownHistoryBytes, options.Store.HistoryBytesMax,
                            Math.Max(options.Store.HistoryBytesMax, options.Store.PagedHistoryBytesMax)),
                };
            if ((Budget is null && _voters.Count == 0) || store() is not { } engine) return bound;
            if (bound == 0) bound = long.MaxValue;
            foreach (Voter voter in _voters) bound = Math.Min(bound, HistoryBytesIn(voter.Budget, engine));
            return Math.Max(1, Budget is { } own ? Math.Min(bound, HistoryBytesIn(own, engine)) : bound);
        }
    }

    /// <summary>
    /// Whether writers have outpaced a compaction, or the snapshots of followers that a commit needs. This condition is transient. If a leader did not hold
    /// back puts during it, lease renewals would have to wait behind them.
    /// </summary>
    private bool ArePutsBursting => store() is { } engine && (IsHistoryBursting(engine) || AreFollowersOutgrown);

    /// <summary>The smallest <see cref="MemoryBudget.DeletionBytes"/> of any voter.</summary>
    private long DeletionBytesMax
    {
        get
        {
            long bytes = Budget?.DeletionBytes ?? long.MaxValue;
            foreach (Voter voter in _voters) bytes = Math.Min(bytes, voter.Budget.DeletionBytes);
            return bytes;
        }
    }

    private bool AreFollowersOutgrown => _voters.Exists(static voter => voter.IsOutgrown)
        && !raft.Membership.IsQuorum(
            node => node == raft.Id || raft.Membership.IsWitness(node) || _voters.Exists(voter => voter.Peer == node && !voter.IsOutgrown));

    /// <summary>
    /// Whether a higher size limit replaces the default one for history, because a client does its own compaction. That applies only with pages, because
    /// otherwise history is in every snapshot, possibly on a node without a budget.
    /// </summary>
    private bool IsCompactionLeftToClient => _compactions.AreActive && (HaveAllPages() ?? HasLongHistory);

    /// <summary>Whether history clearly exceeds this node's default limits.</summary>
    private bool HasLongHistory => Budget is { HasPages: true } budget && store() is { } engine
        && (budget.BytesOf(engine.Keys.HistorySize) - BytesBorrowedByDeletions(budget, engine) > budget.HistoryBytes + (budget.HistoryBytes / ExcessDivisor)
            || engine.Keys.HistoryBytes > options.Store.PagedHistoryBytesMax + (options.Store.PagedHistoryBytesMax / ExcessDivisor));

    private TimeSpan NoticeInterval => options.Raft.ElectionTimeoutMin;

    /// <summary>
    /// Returns whether history could keep a deletion after dropping all older changes. A limit that the operator has set is not considered. A follower assumes
    /// that the other members have its own budget and storage engine.
    /// </summary>
    public bool HistoryCanHold(PlannedDeletion deletion)
    {
        if (Budget is not { } own || store() is not { } engine) return true;
        long bound = !options.Store.YieldsToBudget ? long.MaxValue : IsCompactionLeftToClient ? options.Store.ClientHistoryBytesMax
            : HaveAllPages() is false ? options.Store.HistoryBytesMax : options.Store.PagedHistoryBytesMax;
        return WithSlack(deletion.HistoryBytes) <= bound && Fits(own) && _voters.TrueForAll(voter => Fits(voter.Budget));

        // A compaction drops somewhat more than the limit requires.
        static long WithSlack(long bytes) => bytes + (bytes / 16);

        bool Fits(MemoryBudget budget) => WithSlack(budget.BytesOf(deletion.History))
            <= budget.HistoryBytes + budget.BytesBorrowedBy(deletion.History, FreeBytesIn(budget, engine) + budget.BytesOf(deletion.Freed));
    }

    /// <summary>Sets the <see cref="MemoryBudget.BufferFactor"/>.</summary>
    public void SetBufferFactor(double factor)
    {
        if (Budget is { } budget && budget.BufferFactor != factor) Budget = budget with { BufferFactor = factor };
    }

    /// <inheritdoc cref="MemoryBudget.Shrink"/>
    public long Shrink(long bytes) => Budget?.Shrink(bytes) ?? bytes;

    /// <summary>Forgets voters that have stopped reporting, and reports this node's budget to the leader. Call it at the end of a pass.</summary>
    /// <param name="isOutgrown">Whether writers have outpaced this node's snapshot. See <see cref="Node.IsOutgrown"/>.</param>
    /// <param name="now">The time of the pass.</param>
    public void Tick(bool isOutgrown, TimeSpan now)
    {
        for (int i = _voters.Count - 1; i >= 0; i--)
        {
            if (now - _voters[i].LastContactAt > NoticeInterval * MissedNoticesMax || !IsDataVoter(_voters[i].Peer)) _voters.RemoveAt(i);
        }

        if (options.Store.YieldsToBudget) _compactions.Tick(store()?.CompactCommands ?? 0, !raft.IsLeader && HasLongHistory, now);
        if (!raft.IsLeader || HaveAllPages() is not null) _knownHistoryBytes = store()?.Keys.HistoryBytes ?? 0;
        if (Budget is not { } budget || raft.IsLeader || raft.Leader.IsNone) return;
        MemoryNotice notice = budget.ToNotice(raft.Term, isOutgrown);
        if (_lastNotice.Notice == notice && now - _lastNotice.At < NoticeInterval) return;
        if (!raft.IsMember || raft.IsWitness) return;
        _lastNotice = (notice, now);
        sender.Send(raft.Leader, notice);
    }

    public void OnNotice(NodeId from, in MemoryNotice notice, TimeSpan now)
    {
        if (!raft.IsLeader || notice.Term != raft.Term || !raft.Membership.IsMember(from)) return;
        _hasPages[from] = notice.HasPages;
        if (!IsDataVoter(from)) return;
        _voters.RemoveAll(voter => voter.Peer == from);
        _voters.Add(
            new Voter(from, new MemoryBudget(notice.Bytes) { DataBytes = notice.DataBytes, CountsValues = notice.CountsValues }, notice.IsOutgrown, now));
    }

    /// <summary>Rejects a command that does not fit, or returns how much memory it takes.</summary>
    /// <param name="command">The command of the write.</param>
    /// <param name="isOutgrown">Whether writers have outpaced a snapshot, or a compaction that the disk needs.</param>
    /// <param name="applied">The newest entry that the store has applied.</param>
    public WriteCheckResult Check(in UnwrappedCommand command, bool isOutgrown, LogPosition applied)
    {
        if ((Budget is null && _voters.Count == 0) || store() is not { } engine) return default;
        CountInherited(engine, applied);
        WriteCheckResult deletions = CheckDeletions(command, engine);
        if (!deletions.IsAccepted) return deletions;
        WriteCheckResult growth = CheckGrowth(command, engine, isOutgrown);
        return growth with { Cost = growth.Cost + deletions.Cost };
    }

    /// <summary>
    /// Checks the deletions in a command. Deletions have their own budget, so that a full store can be emptied. A deletion that exceeds that budget is
    /// rejected. A deletion that only finds the budget in use waits for a commit or a compaction, which happen automatically.
    /// </summary>
    private WriteCheckResult CheckDeletions(in UnwrappedCommand unwrapped, StoreEngine engine)
    {
        long budgetLeft = DeletionBytesMax;
        long comingBytes = (ledger.Growth + _inherited.Growth).IndexBytes;

        // Deleting a key uses at most twice its share of the data. If all keys could be deleted at once, the command need not be parsed.
        if ((2 * (engine.Keys.LiveSize.IndexBytes + comingBytes)) + engine.Keys.DeletionBytes <= budgetLeft) return default;
        ReadOnlySpan<byte> command = unwrapped.Body;
        if (KeyValueCommand.TryRead(command, out KeyValueCommand simple) && simple.Operation != KeyValueOperation.Delete) return default;

        // The data budget normally includes the memory that revoking each lease will take. A store from an earlier release, or from a larger budget, may
        // have leases for which it does not.
        var cost = DeletionCost.Of(command, engine, budgetLeft, areLeasesPaid: DataBytes <= RejectionThresholdBytes);
        if (cost.HasRange && cost.Bytes > budgetLeft) return new Rejection(CommandStatus.StorageFull, RejectionCause.LargeDeletion);

        // Earlier entries may put keys into the range that have not been counted. After a restart, that may be all keys. The client retries.
        if (cost.HasRange && comingBytes > budgetLeft) return _inherited.Growth != default ? Rejection.LeaderCatchingUp : Rejection.MemoryInUse;
        if (cost.Bytes == 0) return default;
        long pendingBytes = ledger.DeletionBytes + cost.Bytes;
        if (ledger.DeletionBytes > 0 && pendingBytes > budgetLeft) return Rejection.MemoryInUse;
        if (engine.Keys.DeletionBytes + pendingBytes > budgetLeft && IsHistoryBursting(engine)) return Rejection.MemoryInUse;
        return new WriteCheckResult(Cost: new WriteCost(DeletionBytes: cost.Bytes));
    }

    private WriteCheckResult CheckGrowth(in UnwrappedCommand unwrapped, StoreEngine engine, bool isOutgrown)
    {
        // Far from every limit, the command need not be parsed.
        long worstCase = StoreGrowth.FactorMax * (options.PendingWriteBytesMax + unwrapped.Payload.Length);
        bool isBursting = isOutgrown || ArePutsBursting;
        if (!isBursting && FirstWithoutCapacity(engine, new StoreSize(worstCase, 0)).IsNone) return default;
        ReadOnlySpan<byte> command = unwrapped.Body;
        var taken = new WriteCheckResult(Cost: new WriteCost(StoreGrowth.Gross(command, engine)));
        if (taken.Cost.Growth == default) return default;
        if (isBursting) return Rejection.MemoryInUse;
        if (FirstWithoutCapacity(engine, taken.Cost.Growth).IsNone) return taken;

        // The entries of earlier leaders may delete a key that this command seems only to replace, and use the memory that this frees. The client retries
        // (new-leader-judges-room-by-an-old-state.scenario).
        if (_inherited.Growth != default) return Rejection.LeaderCatchingUp;
        if (FirstWithoutCapacity(engine, StoreGrowth.Net(command, engine)) is not { IsNone: false } full) return taken;
        (Rejections, FullNode) = (Rejections + 1, full);
        return new Rejection(CommandStatus.StorageFull, RejectionCause.MemoryBudget) { Node = full };
    }

    private void CountInherited(StoreEngine engine, LogPosition applied)
    {
        bool areAllApplied = applied.Term == raft.Term || applied.Index == raft.Log.LastIndex || raft.Log[applied.Index + 1].Position.Term == raft.Term;
        if (areAllApplied) _inherited = default;
        if (areAllApplied || _inherited.Term == raft.Term) return;
        _inherited = (raft.Term, default);
        for (long index = applied.Index + 1; index <= raft.Log.LastIndex && raft.Log[index].Position.Term < raft.Term; index++)
        {
            if (raft.Log[index].Kind == EntryKind.Command) _inherited.Growth += StoreGrowth.Gross(new UnwrappedCommand(raft.Log[index]).Body, engine);
        }
    }

    /// <summary>Returns whether all members that store data have pages, or null if that is unknown because one of them has not reported.</summary>
    private bool? HaveAllPages()
    {
        if (Budget is not { HasPages: true }) return false;
        bool? haveAll = true;
        foreach (ref readonly Member member in raft.Membership.Members)
        {
            if (member.Id == raft.Id || member.IsWitness) continue;
            if (!_hasPages.TryGetValue(member.Id, out bool hasPages)) haveAll = null;
            else if (!hasPages) return false;
        }

        return haveAll;
    }

    private bool IsDataVoter(NodeId node) => raft.Membership.IsVoter(node) && !raft.Membership.IsWitness(node);

    /// <summary>
    /// Returns the history limit under a budget. Deletions, and history that an operator or a client has requested, also get the memory that the data leaves
    /// free, and give it up when the data needs it.
    /// </summary>
    private long HistoryBytesIn(MemoryBudget budget, StoreEngine engine) => budget.HistoryBytes
        + Math.Max(
            BytesBorrowedByDeletions(budget, engine),
            options.Store.YieldsToBudget && !IsCompactionLeftToClient ? 0 : budget.DataBytes - DataBytesIn(budget, engine))
        + (budget.CountsValues ? 0 : engine.Keys.HistorySize.ValueBytes);

    private long BytesBorrowedByDeletions(MemoryBudget budget, StoreEngine engine) =>
        budget.BytesBorrowedBy(engine.Keys.DeletedSize, FreeBytesIn(budget, engine));

    /// <summary>Returns the unused part of the limit on data under a budget. It is negative if the data exceeds that limit.</summary>
    private long FreeBytesIn(MemoryBudget budget, StoreEngine engine) =>
        (ReferenceEquals(budget, Budget) ? DataBytesMax : budget.DataBytes) - DataBytesIn(budget, engine);

    /// <summary>
    /// Returns whether history exceeds its limit by more than a burst. The newest revision is never compacted, so only a further write can end a burst that one
    /// large deletion has caused.
    /// </summary>
    private bool IsHistoryBursting(StoreEngine engine)
    {
        StoreSize history = engine.Keys.HistoryRevisions <= 1 ? default : engine.Keys.HistorySize;
        history += new StoreSize(0, ledger.Growth.ValueBytes);
        foreach (Voter voter in _voters)
        {
            if (IsBursting(voter.Budget)) return true;
        }

        return Budget is { } own && IsBursting(own);

        // The limit includes values, even those on disk.
        bool IsBursting(MemoryBudget budget) => budget.BytesOf(history) > budget.BurstBytes && HistoryBytesMax is var bound
            && budget.BytesOf(history) - (bound - (budget.CountsValues ? 0 : Math.Min(bound, history.ValueBytes))) > budget.BurstBytes;
    }

    private NodeId FirstWithoutCapacity(StoreEngine engine, StoreSize growth)
    {
        if (Budget is { } own && !HasCapacity(own, engine, growth)) return raft.Id;
        foreach (Voter voter in _voters)
        {
            if (!HasCapacity(voter.Budget, engine, growth)) return voter.Peer;
        }

        return NodeId.None;
    }

    /// <summary>
    /// Returns whether a growth fits in a budget. A write that only replaces data needs no memory, unless snapshots are disabled and its entry is therefore
    /// kept permanently.
    /// </summary>
    private bool HasCapacity(MemoryBudget budget, StoreEngine engine, StoreSize growth) =>
        (budget.BytesOf(growth) == 0 && options.Snapshots.IsEnabled)
        || budget.BytesOf(ledger.Growth + _inherited.Growth + growth) <= FreeBytesIn(budget, engine);

    /// <summary>Returns the bytes that count as data under a budget. Without snapshots, the part of the log that exceeds its share also counts.</summary>
    private long DataBytesIn(MemoryBudget budget, StoreEngine engine) =>
        budget.BytesOf(engine.Size) + (options.Snapshots.IsEnabled ? 0 : Math.Max(0, raft.Log.Bytes - budget.LogBytes));

    private readonly record struct Voter(NodeId Peer, MemoryBudget Budget, bool IsOutgrown, TimeSpan LastContactAt);
}
