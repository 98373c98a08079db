using DEngine.Core.EventLoop;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Simulation.Trials.Loops;

/// <content>Requests: each is refused at once if and only if there is a reason, and is answered once, with what is true.</content>
internal sealed partial class NodeLoopTrial
{
    /// <summary>All sizes are multiples of this, so that they often meet a limit exactly.</summary>
    private const int Grain = 8;

    private readonly List<LoopCaller> _callers = [];
    private readonly List<LoopCaller> _waiting = [];
    private readonly List<LoopCaller> _leaseReads = [];
    private LoopCaller? _cancellable;
    private TimeSpan? _refusalToldAt;
    private int _uncountedProposals;
    private int _failedReads;
    private bool _isStopping;

    private bool IsInDoubt => _node.DoubtIndex > 0;

    private bool IsStranger => !_raft.IsMember || _raft.IsOutside;

    public void OnProposal() => _uncountedProposals--;

    private static byte[] Enveloped(byte[] command) => [.. new byte[SessionEnvelope.HeaderSize], .. command];

    private void Stop()
    {
        _isStopping = true;
        _node.BeginStopping(Now);
        Require(!_waiting.Exists(caller => caller.Kind == InboxKind.Operation), "has a node that stops and lets operations wait");
    }

    private void DrawRequest()
    {
        switch (_random.Next(8))
        {
            case < 3:
                SubmitCommand(new LoopCaller(OnAnswer) { Kind = InboxKind.Command, Command = DrawCommand() });
                break;
            case < 6:
                SubmitRead(new LoopCaller(OnAnswer) { Kind = InboxKind.Read, Consistency = (ReadConsistency)_random.Next(3) });
                break;
            case 6 when _cancellable is { } operation:
                _cancellable = null;
                Arrive(() => operation.IsCancelled = true, () => _body.PostCancel(operation), null);
                break;
            default:
                _cancellable = new LoopCaller(OnAnswer) { Kind = InboxKind.Operation, Command = DrawCommand(), Deadline = Now + (Tick * _random.Next(30)) };
                SubmitOperation(_cancellable);
                break;
        }
    }

    private byte[] DrawCommand()
    {
        byte[] command = new byte[Grain * _random.Between(1, 4)];
        Array.Fill(command, _random.Chance(0.05) ? (byte)0 : (byte)_random.Between(1, byte.MaxValue));
        return command;
    }

    private void Submit(LoopCaller caller, InboxItem item, Action before, Action after)
    {
        _callers.Add(caller);
        Arrive(
            () =>
            {
                (caller.IsHanded, caller.Committed) = (true, _raft.CommitIndex);
                if (!_raft.IsLeader && !_raft.Leader.IsNone) caller.FollowedIn = _raft.Term;
                _waiting.Add(caller);
                _uncountedProposals = caller.Kind == InboxKind.Read ? 0 : 1;
                before();
            },
            () => _inbox.TryPost(item),
            () =>
            {
                Require(_uncountedProposals == 0, "miscounts proposals");
                after();
            });
    }

    /// <summary>Why a command cannot be taken now.</summary>
    private List<CommandStatus> ReasonsAgainst(byte[] command)
    {
        long bytes = _node.PendingWriteBytes + SessionEnvelope.HeaderSize + command.Length;
        bool hasWay = _raft.IsLeader ? !_hasPeers || Array.Exists(Peers, IsConnected) : !_raft.Leader.IsNone && IsConnected(_raft.Leader);
        List<CommandStatus> reasons = [];
        if (_isStopping || IsInDoubt || !hasWay || !_raft.TransferTarget.IsNone) reasons.Add(CommandStatus.NoLeader);
        if (_node.PendingWrites >= _options.PendingWritesMax || (_node.PendingWrites > 0 && bytes > _options.PendingWriteBytesMax))
            reasons.Add(CommandStatus.Overloaded);
        if (_raft.IsLeader && (_node.IsStorageFull || _free - bytes < _raft.Log.Bytes)) reasons.Add(CommandStatus.StorageFull);
        if (_raft.IsLeader && command[0] == 0) reasons.Add(CommandStatus.Malformed);
        return reasons;
    }

    private void SubmitCommand(LoopCaller caller)
    {
        List<CommandStatus> reasons = [];
        (long Refused, long Last, int Forwards) before = default;
        Submit(
            caller,
            InboxItem.Command(caller, caller.Command[0], EntryKind.Command, Enveloped(caller.Command)),
            () => (reasons, before) = (ReasonsAgainst(caller.Command), (_node.RefusedWrites, _raft.Log.LastIndex, _forwards.Count)),
            () =>
            {
                bool isTaken = reasons.Count == 0;
                bool isRight = isTaken ? caller.Answer is null : caller.Answer is CommandStatus status && reasons.Contains(status);
                Require(isRight, "takes or refuses a command wrongly");
                Require(_node.RefusedWrites - before.Refused == (isTaken ? 0 : 1), "miscounts refusals");
                Require(isTaken || Now - _refusalToldAt < _options.Raft.ElectionTimeoutMin, "does not tell of refusals");
                Require(_raft.Log.LastIndex - before.Last == (isTaken && _raft.IsLeader ? 1 : 0), "proposes a command unless it has taken it as leader");
                Require(_forwards.Count - before.Forwards == (isTaken && !_raft.IsLeader ? 1 : 0), "forwards a command unless it has taken it as follower");
                if (isTaken && _raft.IsLeader) caller.ProposedIn = _raft.Term;
                else if (isTaken) _forwards[^1] = _forwards[^1] with { Caller = caller };
            });
    }

    private void OnRefusalTold()
    {
        Require(!(Now - _refusalToldAt < _options.Raft.ElectionTimeoutMin), "tells of refusals more than once in an election timeout");
        _refusalToldAt = Now;
    }

    private void SubmitOperation(LoopCaller caller)
    {
        bool isInVain = false;
        Submit(
            caller,
            InboxItem.Operation(caller, CommandBuffer.Copy(caller.Command), caller.Deadline),
            () => caller.IsCancelled = isInVain = _isStopping || IsInDoubt || IsStranger,
            () => Require(caller.Answer is OperationOutcome.NoLeader == isInVain, "keeps an operation that another node may serve, or refuses one"));
    }

    private void SubmitRead(LoopCaller caller)
    {
        bool isEventual = caller.Consistency == ReadConsistency.Eventual;
        ReadStatus? due = null;
        Submit(
            caller,
            InboxItem.Read(caller, caller.Consistency),
            () => due = _isStopping ? ReadStatus.Stopping
                : IsInDoubt || (isEventual ? !_raft.MayShow(_node.AppliedIndex) : IsStranger) ? ReadStatus.NoLeader
                : _waiting.Count(other => other.Kind == InboxKind.Read) > _options.PendingReadsMax ? ReadStatus.Overloaded
                : isEventual ? ReadStatus.Ready : null,
            () =>
            {
                Require(caller.Answer as ReadStatus? == due, "takes or refuses a read wrongly");
                if (caller.Consistency == ReadConsistency.Lease) _leaseReads.Add(caller);
            });
    }

    private void OnAnswer(LoopCaller caller, Enum answer)
    {
        Require(caller.Answer is null && (_waiting.Remove(caller) || _isEnding), "answers a request twice, or before the node has it");
        Require(!_hasUnsteppedArrivals, "lets time pass before it steps what has arrived");
        _hasUnwokenCallers = true;
        if (answer is ReadStatus.NoLeader) _failedReads++;
        Require(
            (caller.Kind, answer) switch
            {
                (InboxKind.Command, CommandStatus status) => caller.AnsweredId == caller.Command[0] && IsTrue(caller, status),
                (InboxKind.Operation, OperationOutcome outcome) => IsTrue(caller, outcome),
                (InboxKind.Read, ReadStatus status) => IsTrue(caller, status),
                _ => false,
            },
            "gives an answer that is not true");
    }

    private bool IsTrue(LoopCaller command, CommandStatus status)
    {
        if (_isEnding) return status == (command.IsHanded ? CommandStatus.Unknown : CommandStatus.NoLeader);
        if (command.ProposedIn == 0) return true;
        return status == CommandStatus.Applied
            ? !IsInDoubt && command.Reply.AsSpan().SequenceEqual(command.Command)
            : status == CommandStatus.Unknown && (IsInDoubt || !Leads(command.ProposedIn));
    }

    private bool IsTrue(LoopCaller operation, OperationOutcome outcome)
    {
        if (_isEnding) return outcome == (operation.IsHanded ? OperationOutcome.Unknown : OperationOutcome.NoLeader);
        return outcome != OperationOutcome.NoLeader || operation.IsCancelled || _isStopping || Now >= operation.Deadline;
    }

    private bool IsTrue(LoopCaller read, ReadStatus status)
    {
        if (_isEnding) return status == ReadStatus.Stopping;
        if (status != ReadStatus.Ready || read.Consistency == ReadConsistency.Eventual) return true;
        bool isLeadersState = read.FollowedIn != _raft.Term || _raft.AgreedIndex >= _node.AppliedIndex;
        return !IsInDoubt && _raft.IsMember && _node.AppliedIndex >= read.Committed && isLeadersState;
    }

    private bool Leads(long term) => _raft.IsLeader && _raft.Term == term;

    private void JudgeWaitingCallers()
    {
        foreach (LoopCaller caller in _waiting)
        {
            Require(caller.Kind != InboxKind.Operation || (!caller.IsCancelled && Now < caller.Deadline), "keeps an operation that is over");
            Require(caller.ProposedIn == 0 || Leads(caller.ProposedIn) || _raft.Effects.Events.Count > 0, "keeps a command of a term that it does not lead");
        }

        Require(!_node.Gate.Admits(ReadConsistency.Lease, Now) || _leaseReads.TrueForAll(read => read.Answer is not null), "lets a read wait under a lease");
        _leaseReads.Clear();
    }
}
