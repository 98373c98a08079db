using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Tests.Shared;
using static DEngine.Core.Tests.PropertyTests.Recovery.LoneNode;
using static DEngine.Core.Tests.PropertyTests.Recovery.RecoveryAssert;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>
/// A node rejoins leaders whose logs may lack any of its entries. It must end its recovery as soon as it may and no sooner (Y1). If an accepted
/// loss has discarded entries that it holds, it must keep them and report that it is abandoned (Y6, Y7). It must accept entries without data
/// only as a witness (W1), and must not expose a state that is too old (R8).
/// </summary>
internal sealed class RejoinProperty
{
    private static readonly HistoryId History = new(0, 1, 1);

    private readonly TestDice _dice;
    private readonly LogTree _tree;
    private readonly LoneNode _node;
    private readonly int _snapshotIndex;
    private readonly bool _isAgreedWitness;
    private readonly double _omittedShare;
    private readonly List<NodeEvent> _expectedEvents = [];
    private readonly List<(NodeId To, RecoveryStep Step, LogPosition Last)> _expectedNotices = [];
    private Entry[] _log;
    private long _committed;
    private RecoveryReason _reason;
    private ulong _recoveryId;
    private bool _isAbandoned;
    private bool _lacksData;

    /// <summary>After an accepted loss, the position that must be committed before the recovery ends.</summary>
    private LogPosition? _required;

    /// <summary>The applied index from which the state may be exposed, or null if no state may be exposed yet.</summary>
    private long? _shownFrom;
    private LeaderTerm _leaderTerm;

    private RejoinProperty(TestDice dice)
    {
        _dice = dice;
        _tree = new LogTree(dice);
        _leaderTerm = GenerateLeaderTerm(dice.Between(1, LogTree.Terms));
        _log = _tree.GeneratePath(termMax: _leaderTerm.Term);
        _snapshotIndex = dice.Chance(0.5) ? 0 : dice.Between(0, _log.Length);
        long remembered = dice.Chance(0.4) ? 0 : dice.Between(_snapshotIndex, _log.Length);
        _committed = Math.Max(_snapshotIndex, remembered);
        _reason = (RecoveryReason)dice.OneOf(0, 0, 1, 1, 1, 2, 2, 2, 3);
        bool isIntact = _reason is RecoveryReason.None or RecoveryReason.UnsyncedLost;
        _shownFrom = remembered > 0 || (isIntact && _log.Length == _snapshotIndex) ? 0 : null;
        _omittedShare = dice.Chance(0.25) ? 0.4 : 0;
        (bool isListed, bool isNamed, bool isKnown) = (dice.Chance(_omittedShare), dice.Chance(_omittedShare), dice.Chance(0.6));
        _isAgreedWitness = isListed || (isNamed && isKnown);
        if (dice.Chance(_omittedShare)) (_log, _lacksData) = (LogTree.WithoutData(_log), _log.Length > _snapshotIndex);
        RaftLog log = LogTree.LogOf(_log, _snapshotIndex);
        var raft = new RaftNode(
            Self, MembersWith(isNamed, isKnown), Options, new HardState(_leaderTerm.Term, NodeId.None), log, dice.Fork(), TimeSpan.Zero, SnapshotAt(log.Base),
            recovery: _reason, directory: StampOf(Self), listed: MembersWith(isListed, isKnown: false), committed: remembered);
        _node = new LoneNode(raft);
    }

    private RaftNode Raft => _node.Raft;

    private bool Counts => !_isAbandoned && (_reason == RecoveryReason.None || _required is not null);

    private LogPosition Last => LogTree.LastOf(_log);

    private LogPosition Committed => LogTree.At(_log, _committed);

    private bool HasSeenCommitInTerm => Committed.Term == _leaderTerm.Term && _leaderTerm.Matched >= _committed;

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        for (int start = 0; start < 5; start++)
        {
            var test = new RejoinProperty(dice);
            for (int step = 0; step < 20; step++) test.Step();
        }
    }

    private static Membership MembersWith(bool isWitness, bool isKnown)
    {
        var own = new Member(Self, MembershipRole.Voter, isKnown ? DirectoryOf(Self) : default, Attributes: isWitness ? MemberAttributes.Witness : default);
        return new Membership([own, .. Three.Members[1..]], history: History);
    }

    private LeaderTerm GenerateLeaderTerm(long term)
    {
        var leader = new NodeId((uint)_dice.Between(2, 3));
        AcceptedLosses losses = default;
        for (int count = _dice.OneOf(0, 0, 1, 2); count > 0; count--)
            losses = losses.With(new AcceptedLoss(_dice.Between(1, term), LogTree.LastOf(_tree.GeneratePath())));
        return new LeaderTerm(term, leader, StampOf(leader) with { History = History with { Branch = (ulong)_dice.Between(1, 2) }, Losses = losses });
    }

    private void Step()
    {
        _node.Now += TimeSpan.FromMilliseconds(_dice.Between(0, 2));
        switch (_dice.Between(0, 23))
        {
            case < 7: Append(); break;
            case < 11: RunHeartbeat(); break;
            case < 14 when !_isAbandoned: SetTarget(); break;
            case < 17 when !_isAbandoned: Persist(); break;
            case < 20: Contradict(); break;
            case 20 when !_isAbandoned: RequestAcceptLoss(); break;
            case 21 when _leaderTerm.Term < LogTree.Terms: BeginTerm(); break;
            case 22 when _dice.Chance(0.2): Supersede(); break;
            default: _node.Pass(() => Raft.FinishPass(_node.Now)); break;
        }

        if (_shownFrom is null && HasSeenCommitInTerm) _shownFrom = Math.Max(_committed, _leaderTerm.ReportedCommitted);
        Compare();
    }

    private void Append()
    {
        Entry[] log = _tree.LogOfTerm(_leaderTerm.Term);
        int behind = _dice.Between(0, _dice.Chance(0.6) ? LogTree.Shared(_log, log) : log.Length);
        Entry[] entries = log[behind..(_dice.Chance(0.5) ? log.Length : _dice.Between(behind, log.Length))];
        if (_dice.Chance(_omittedShare)) entries = LogTree.WithoutData(entries);
        var request = new AppendRequest(_leaderTerm.Term, LogTree.At(log, behind), _dice.Between(0, log.Length), Round: 1, entries.Length);
        Raft.Admits(_leaderTerm.Leader, _leaderTerm.Stamp, _leaderTerm.Stamp.Incarnation, MessageKind.AppendRequest, _node.Now);
        _node.Pass(() => Raft.OnAppendRequest(_leaderTerm.Leader, request, entries, _node.Now));
        _leaderTerm.HasContact = true;
        _leaderTerm.ReportedCommitted = Math.Max(_leaderTerm.ReportedCommitted, request.CommitIndex);
        if (!_isAbandoned) LookForGivenUp();
        foreach (LogPosition reported in entries.Select(entry => entry.Position).Prepend(request.Previous))
        {
            if (!_isAbandoned && Contradicts(reported)) Abandon(Committed, reported);
        }

        if (_isAbandoned) ExpectNotice(RecoveryStep.Abandoned, Committed);
        else if (behind >= _snapshotIndex && LogTree.Has(_log, request.Previous)) Take(request, entries);
    }

    private void LookForGivenUp()
    {
        if (_leaderTerm.Stamp.History == History) return;
        foreach (AcceptedLoss loss in _leaderTerm.Stamp.Losses.All)
        {
            // Only the last position of the snapshot is known.
            LogPosition held = _log.Skip(_snapshotIndex - 1).LastOrDefault(entry => entry.Term <= loss.Term).Position;
            if (held > loss.Kept && !_isAbandoned) Abandon(held, loss.Kept);
        }
    }

    private void Take(AppendRequest request, Entry[] entries)
    {
        if (entries is [{ Kind: EntryKind.Omitted }, ..] && !_isAgreedWitness && !_lacksData)
        {
            _expectedEvents.Add(new WitnessEvent(WitnessStage.NotAgreed, _leaderTerm.Leader));
            return;
        }

        if (entries.SkipWhile(entry => LogTree.Has(_log, entry.Position)).ToArray() is [var first, ..] news)
        {
            _log = [.. _log[..(int)(first.Index - 1)], .. news];
            _lacksData |= first.Kind == EntryKind.Omitted;
        }

        long matched = request.Previous.Index + entries.Length;
        _leaderTerm.Matched = Math.Max(_leaderTerm.Matched, matched);
        _committed = Math.Max(_committed, Math.Min(matched, request.CommitIndex));
        EndIfDue();
    }

    private void RunHeartbeat()
    {
        var heartbeat = new Heartbeat(_leaderTerm.Term, _dice.Between(0, _tree.LogOfTerm(_leaderTerm.Term).Length), Round: 1);
        _node.Pass(() => Raft.OnHeartbeat(_leaderTerm.Leader, heartbeat, _node.Now));
        _leaderTerm.HasContact = true;
        if (_isAbandoned)
        {
            ExpectNotice(RecoveryStep.Abandoned, Committed);
            return;
        }

        _committed = Math.Max(_committed, Math.Min(_leaderTerm.Matched, heartbeat.CommitIndex));
        if (!Counts) ExpectNotice(RecoveryStep.Request, Last);
        EndIfDue();
    }

    private void SetTarget()
    {
        ulong id = _recoveryId != 0 && _dice.Chance(0.85) ? _recoveryId : ulong.MaxValue;
        if (Deliver(RecoveryStep.Target, id) is not { } target) return;
        if (Counts || id != _recoveryId)
        {
            ExpectNotice(Counts ? RecoveryStep.Over : RecoveryStep.Request, Last);
            return;
        }

        _leaderTerm.Target ??= target.Index;
        EndIfDue();
    }

    private void Contradict()
    {
        if (Deliver(RecoveryStep.Contradiction, id: 0) is not { } reported) return;
        if (!_isAbandoned && _leaderTerm.Matched >= _committed)
            _expectedEvents.Add(new RejectedMessage(_leaderTerm.Leader, ImpossibleMessage.ChangedEntry, reported.Index, _leaderTerm.Matched));
        else if (!_isAbandoned && (Contradicts(reported) || (reported.Index < _committed && Committed.Term < _leaderTerm.Term))) Abandon(Committed, reported);
        if (_isAbandoned) ExpectNotice(RecoveryStep.Abandoned, Committed);
    }

    /// <summary>Delivers a notice about a position in the leader's log. Some notices are stale or come from another node.</summary>
    /// <returns>The position, or null if the node must ignore the notice.</returns>
    private LogPosition? Deliver(RecoveryStep step, ulong id)
    {
        Entry[] log = _tree.LogOfTerm(_leaderTerm.Term);
        LogPosition last = LogTree.At(log, _dice.Chance(0.3) ? Math.Min(_committed, log.Length) : _dice.Between(0, log.Length));
        var notice = new RecoveryNotice(_leaderTerm.Term - (_dice.Chance(0.12) ? 1 : 0), step, id, last, RecoveryReason.None, KnowsLeader: true, MayLead: true);
        NodeId from = _dice.Chance(0.12) ? new NodeId(5 - _leaderTerm.Leader.Value) : _leaderTerm.Leader;
        _node.Pass(() => Raft.OnRecoveryNotice(from, notice, _node.Now));
        return _leaderTerm.HasContact && from == _leaderTerm.Leader && notice.Term == _leaderTerm.Term ? last : null;
    }

    private void Persist()
    {
        _node.Persist();
        EndIfDue();
    }

    private void RequestAcceptLoss()
    {
        _node.Pass(() => Raft.AcceptLoss(_node.Now, Three.Voters));
        if (_reason is RecoveryReason.None or RecoveryReason.Superseded) return;
        _required = Raft.IsWitness ? LogPosition.Origin : Last;
        _expectedEvents.Add(new RecoveryEvent(RecoveryStage.LossOrdered, _reason, Last, Last));
    }

    private void BeginTerm()
    {
        _leaderTerm = GenerateLeaderTerm(_leaderTerm.Term + 1);
        _node.Pass(() => Raft.OnStaleTerm(_leaderTerm.Leader, new StaleTerm(_leaderTerm.Term), _node.Now));
    }

    /// <summary>Simulates a peer that has seen a later incarnation of the node's directory.</summary>
    private void Supersede()
    {
        _node.Pass(
            () => Raft.OnIdentityNotice(_leaderTerm.Leader, new IdentityNotice(_leaderTerm.Term, Raft.Identity, new Incarnation(2, 2), default), _node.Now));
        if (_reason != RecoveryReason.Superseded) (_reason, _required, _recoveryId) = (RecoveryReason.Superseded, null, 0);
    }

    private void EndIfDue()
    {
        bool isDone = _required is { } required
            ? HasSeenCommitInTerm && Raft.DurableIndex >= _committed && Committed >= required
            : _leaderTerm.Matched >= _leaderTerm.Target && _committed >= _leaderTerm.Target && Raft.DurableIndex >= _leaderTerm.Target;
        if (!isDone || _reason is RecoveryReason.None or RecoveryReason.Superseded) return;
        _expectedEvents.Add(new RecoveryEvent(RecoveryStage.Ended, _reason, Last, _required is null ? default : Last));
        if (_required is null) ExpectNotice(RecoveryStep.Over, Last);
        Same("what is written of a recovery at its end", RecoveryReason.None, _node.Batch.Recovery);
        (_reason, _required) = (RecoveryReason.None, null);
    }

    private bool Contradicts(LogPosition reported) => reported.Index >= _snapshotIndex && reported.Index <= _committed && !LogTree.Has(_log, reported);

    private void Abandon(LogPosition held, LogPosition instead)
    {
        _isAbandoned = true;
        _expectedEvents.Add(new RecoveryEvent(RecoveryStage.Abandoned, _reason, held, instead));
    }

    private void ExpectNotice(RecoveryStep step, LogPosition last) => _expectedNotices.Add((_leaderTerm.Leader, step, last));

    private void Compare()
    {
        NodeOutput output = _node.Output;
        SameList("what is told", _expectedEvents, output.Events.Where(happened => happened is RecoveryEvent or WitnessEvent or RejectedMessage));
        SameList("the notices", _expectedNotices, output.Sent<RecoveryNotice>().Select(sent => (sent.To, sent.Message.Step, sent.Message.Last)));
        _expectedEvents.Clear();
        _expectedNotices.Clear();
        foreach ((_, RecoveryNotice notice, _) in output.Sent<RecoveryNotice>())
        {
            if (notice.Step == RecoveryStep.Request) _recoveryId = notice.Id;
        }

        LogTree.Compare(_log, Raft.Log);
        Same("the commit index", _committed, Raft.CommitIndex);
        Same("why the node recovers, and whether it counts", (_reason, Counts), (Raft.Recovery, Raft.Counts));
        Same("whether the node is abandoned", _isAbandoned, Raft.IsAbandoned);
        Same("whether the node is a witness", _lacksData || Raft.Membership.IsWitness(Self), Raft.IsWitness);
        if (_isAbandoned) Holds(!output.Sent<AppendAccepted>().Any() && !output.Sent<HeartbeatResponse>().Any(), "an abandoned node confirms nothing");
        long applied = _dice.Between(0, _committed);
        bool isAdmitted = Raft.MembershipAt(applied).IdentityOf(Self) == Raft.Identity;
        Same("whether a state may be shown", applied >= _shownFrom && isAdmitted, Raft.MayShow(applied));
    }

    /// <summary>A term's leader, and what the node has received from it.</summary>
    private sealed record LeaderTerm(long Term, NodeId Leader, DirectoryStamp Stamp)
    {
        public bool HasContact { get; set; }

        public long Matched { get; set; }

        public long ReportedCommitted { get; set; }

        public long? Target { get; set; }
    }
}
