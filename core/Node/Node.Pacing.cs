using DEngine.Core.Pacing;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Nodes;

/// <summary>Keeps slow state machines from holding the loop up: see <see cref="MachineTimer"/> and <see cref="OperationBacklog"/>.</summary>
public sealed partial class Node
{
    private readonly MachineTimer _timer;
    private readonly OperationBacklog _backlog;
    private readonly CommandChecks _checks;

    /// <summary>Commands that wait for a pass with time for <c>CanApply</c>, for their <see cref="CommandCheck"/> or at the <see cref="ValueGate"/>, and all that came after them.</summary>
    private readonly Queue<UncheckedCommand> _unchecked = new();

    /// <summary>
    /// When the line last resumed after waiting for a check or at the gate; null while it waits. Such a wait says nothing about the speed of a state machine.
    /// </summary>
    private TimeSpan? _resumedAt = TimeSpan.Zero;

    private bool HasUnchecked => _unchecked.Count > 0;

    private bool HasCommandToCheck => HasUnchecked && AwaitedCheck is null && LoneGate?.IsClosed(IsStoreSettled) != true;

    /// <summary>What the first command in line waits for on another thread; null: nothing.</summary>
    private CheckJob? AwaitedCheck => _unchecked.TryPeek(out UncheckedCommand first) && first.Check?.Job is { } job && job.IsAwaited(_now) ? job : null;

    /// <summary>A job of <see cref="NodePorts.SubmitCheck"/> has run.</summary>
    internal void OnChecked(CheckJob job) => _checks.OnDone(job);

    /// <summary>
    /// Refuses when this leader's log holds so much for a state machine that a follower would stop waiting for its answer. Members that hold their own operations back
    /// stay below that; nodes of release 0.1 and sessions of clients do not.
    /// </summary>
    /// <param name="payload">Of the command that has come.</param>
    /// <param name="waited">How long it has waited for <c>CanApply</c>, whose cost only the leader knows.</param>
    private Refusal? RefusalByBacklog(ReadOnlySpan<byte> payload, TimeSpan waited) =>
        _timer.CostOf(payload) is { } cost && waited + (cost.Proposed * cost.Median) > _options.ForwardTimeout / 2 ? Refusal.SlowMachine(cost.Name) : null;

    /// <summary>Decides on a command at once, or puts it in line.</summary>
    private void Admit(in UncheckedCommand command, TimeSpan now)
    {
        bool mayWait = _raft.IsLeader && !IsFull(command.Payload.Span), isBehind = HasUnchecked || !_timer.MayCheck;
        CommandCheck? check = mayWait && command.Kind == EntryKind.Command ? _checks.Begin(command.Payload.Span, now) : null;
        GateVerdict values = isBehind ? default : JudgeValues(command.Kind, command.Payload);
        if (mayWait && (isBehind || check is not null || values.Wait != GateWait.None))
        {
            _unchecked.Enqueue(command with { Check = check, HasRoom = true });
            PendingWriteBytes += command.Payload.Length;
            if (AwaitedCheck is not null) _resumedAt = null;
        }
        else
        {
            Decide(command, waited: default, values, now);
        }
    }

    private void Decide(in UncheckedCommand command, TimeSpan waited, in GateVerdict values, TimeSpan now)
    {
        Store?.Parser.Begin(command.Payload);
        if (command.Target.Route == ReplyRoute.Peer) ExecuteForwarded(command, waited, values, now);
        else ExecuteNow(command, waited, values, now);
    }

    private void CheckWaiting(TimeSpan now)
    {
        while (_timer.MayCheck && HasCommandToCheck)
        {
            UncheckedCommand command = _unchecked.Peek();
            GateVerdict values = JudgeValues(command.Kind, command.Payload);
            if (values.Wait != GateWait.None)
            {
                LoneGate!.Close(values.Wait, _unchecked.Select(static waiting => new Entry(default, waiting.Kind, waiting.Payload)), now);
                _resumedAt = null;
                return;
            }

            _unchecked.Dequeue();
            _pages?.Gate.Open();
            PendingWriteBytes -= command.Payload.Length;
            _resumedAt ??= now;
            TimeSpan waited = now - (_resumedAt > command.ArrivedAt ? _resumedAt.Value : command.ArrivedAt);
            if (command.Target.Route == ReplyRoute.Peer || LeadsIn(command.Term)) Decide(command, waited, values, now);
            else Refuse(command.Target, Refusal.NoLeader);
            if (AwaitedCheck is not null) _resumedAt = null;
        }
    }

    private void RefuseOperation(ulong token, Refusal refusal)
    {
        bool isOverloaded = refusal.Status == CommandStatus.Overloaded;
        if (isOverloaded) CountRefusal(CommandStatus.Overloaded);
        _ports.Replies.OnOperationResult(token, isOverloaded ? OperationOutcome.Overloaded : OperationOutcome.NoLeader, refusal.At(Id).Encode());
    }

    /// <summary>A command, and the term whose leader it is meant for.</summary>
    private readonly record struct UncheckedCommand(ReplyTarget Target, EntryKind Kind, ReadOnlyMemory<byte> Payload, long Term, TimeSpan ArrivedAt, CommandCheck? Check = null)
    {
        /// <summary>It has waited in line, where it counted already. Renewals that have come behind it do not take its room.</summary>
        public bool HasRoom { get; init; }
    }
}
