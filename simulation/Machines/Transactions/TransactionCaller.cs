using System.Buffers.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Machines.Transactions;

/// <summary>What a <see cref="TransactionCaller"/> means to do. All but the first are transactions.</summary>
internal enum CallerIntent
{
    Write,
    Commit,
    RollBack,

    /// <summary>Leaves the transaction open, and tries to commit it much later.</summary>
    Forget,

    /// <summary>Gives up at a random time, whatever stage the transaction has reached.</summary>
    Cancel,
}

/// <summary>One thread of an application. It runs interactive transactions and single writes, and time passes between any two of its statements.</summary>
internal sealed class TransactionCaller(SimulatedWorld world, RunPlan plan, TransactionHost host, DeterministicRandom random)
{
    public const int StatementsMax = 4;

    private readonly Queue<CallerIntent> _assigned = new();
    private DeterministicRandom _random = random;
    private CallerIntent _intent;
    private TimeSpan _deadline;

    /// <summary>The newest command that another process had applied when the current transaction was requested.</summary>
    private ApplyContext? _mustSee;

    public bool IsBusy { get; private set; }

    /// <summary>Why an operation has failed since the last call of <see cref="Assign"/>, or null if none has.</summary>
    public string? Failure { get; private set; }

    private TransactionWorkload Workload => world.Transactions!;

    private LockOptions Options => Workload.Options;

    private TimeSpan Now => host.Node.Now;

    /// <summary>How long a caller can have to wait in a healthy cluster: for a forgotten or dead holder, and then for two turns of every caller.</summary>
    private TimeSpan WaitMax => Options.IdleLimit + (Options.Lease * (2 + (plan.NodeCount * plan.Application.DatabaseCallers)));

    /// <summary>Begins a random operation after a pause, unless the faults have ended by then.</summary>
    public void Think() => host.After(_random.Between(TimeSpan.Zero, Workload.ThinkTimeMax), () =>
    {
        if (world.IsSettled || host.IsStopped) return;
        Begin(_random.Next(40) switch
        {
            0 => CallerIntent.Forget,
            < 4 => CallerIntent.Cancel,
            < 9 => CallerIntent.RollBack,
            < 18 => CallerIntent.Write,
            _ => CallerIntent.Commit,
        });
    });

    /// <summary>Makes an idle caller perform the operations in order.</summary>
    public void Assign(params CallerIntent[] intents)
    {
        (IsBusy, Failure) = (true, null);
        Array.ForEach(intents, _assigned.Enqueue);
        host.After(TimeSpan.Zero, () => Begin(_assigned.Dequeue()));
    }

    private void Begin(CallerIntent intent)
    {
        (IsBusy, _intent) = (true, intent);
        _deadline = Now + (world.IsSettled || _random.Chance(0.8) ? WaitMax : _random.Between(TimeSpan.Zero, Options.Lease));
        var script = new RowScript(Workload.NextId(), []);
        if (intent == CallerIntent.Write || !host.HasLock)
        {
            if (intent != CallerIntent.Write) Failure = "the lock is not available";
            script.Statements.Add(new RowStatement(RowVerb.Add, (int)_random.Next(RowDatabase.RowCount), (ushort)_random.NextUInt64()));
            if (host.Coordinator.View.Lock.AdmitsWrites || _random.Chance(0.2)) SendWrite(script, waiter: null);
            else AwaitTurn(script, blockedBy: 0);
            return;
        }

        int count = (int)_random.Between(1, StatementsMax);
        var transaction = new RowWork(isTransaction: true, script, work => Continue(work, count), OnEnded)
        {
            Deadline = _deadline,
            Sender = _random.Chance(0.1),
        };
        _mustSee = Workload.Outcomes.FindNewestFromOthers(host.Owner);
        host.Coordinator.Begin(transaction, Now);
        if (intent == CallerIntent.Cancel) host.After(_random.Between(TimeSpan.Zero, Options.Lease / 2), () => host.Coordinator.Leave(transaction, Now));
    }

    /// <summary>Lets time pass, either in the application or in a slow statement, and then runs the next statement or ends the transaction.</summary>
    private void Continue(RowWork transaction, int statementsLeft)
    {
        bool isForgotten = statementsLeft == 0 && _intent == CallerIntent.Forget;
        TimeSpan pause = isForgotten ? (world.IsSettled ? WaitMax * 2 : Options.IdleLimit * 2)
            : _random.Between(TimeSpan.Zero, !world.IsSettled && _random.Chance(0.02) ? Options.Lease * 2 : Options.Lease / 64);
        transaction.IsRunningStatement = statementsLeft > 0 && _random.Chance(0.3);
        host.After(pause, () =>
        {
            transaction.IsRunningStatement = false;
            if (transaction.Stage != LockStage.Open) return;
            if (statementsLeft > 0)
            {
                Execute(transaction);
                Continue(transaction, statementsLeft - 1);
            }
            else if (_intent == CallerIntent.RollBack)
            {
                host.Coordinator.Leave(transaction, Now);
            }
            else
            {
                transaction.Bytes = transaction.Script.Statements.Count;
                host.Coordinator.Commit(transaction, Now);
            }
        });
    }

    private void Execute(RowWork transaction)
    {
        List<RowStatement> statements = transaction.Script.Statements;
        (CustomState trial, int row) = (host.Trial, (int)_random.Next(RowDatabase.RowCount));
        var derived = (ushort)statements.Aggregate(transaction.Script.Id, (sum, statement) => (sum * 31) + statement.Value);
        CheckFreshness(transaction);

        // The model cannot predict a state that an operator has adopted from faulty files.
        bool reads = !trial.IsTainted && (statements.Count == 0 || _random.Chance(0.4));
        RowVerb write = !world.IsSettled && _random.Chance(0.02) ? RowVerb.Fail : _random.Chance(0.7) ? RowVerb.Set : RowVerb.Add;
        statements.Add(reads ? new(RowVerb.Read, row, RowDatabase.Get(RowDatabase.Execute(trial.Sum, statements), row)) : new(write, row, derived));
        transaction.Since = Now;
    }

    /// <summary>
    /// A transaction that never commits is protected only by the lease. That needs correct clocks, and a turn that no version upgrade, skip or adoption ends.
    /// </summary>
    private void CheckFreshness(RowWork transaction)
    {
        if (_mustSee is not { } newest) return;
        if (newest.Index <= host.Node.Node!.Machines!.Set.PublishedIndex && host.Replica.Backlog?.Holds(newest.Index) != true) return;
        bool mayEndEarly = newest.Version != host.Replica.Record.Code.Version || world.OperatorOf(MachineDefinition.Name)?.HasOverruled == true;
        if (mayEndEarly || world.HasClockFault || world.Branches.HasForked) return;
        throw new ViolationException($"TXN transaction {transaction.Script.Id} on {host.Node.Id} began after entry {newest.Index}, but does not see it");
    }

    private void OnEnded(RowWork transaction)
    {
        if (transaction.Outcome == LockOutcome.Committed) world.Contents.Add(Quantity.CommittedTransactions);
        if (transaction.Outcome == LockOutcome.Idle) world.Contents.Add(Quantity.IdleTransactions);
        bool? isDone = transaction.Outcome == LockOutcome.Unknown ? null : transaction.Outcome == LockOutcome.Committed;
        Finish(transaction.Script, isDone, $"{transaction.Outcome}");
    }

    private void AwaitTurn(RowScript write, long blockedBy)
    {
        world.Contents.Add(Quantity.BlockedWrites);
        host.Coordinator.Begin(new RowWork(isTransaction: false, write, waiter => SendWrite(write, waiter), OnEnded)
        {
            Deadline = _deadline,
            BlockedBy = blockedBy,
        }, Now);

        void OnEnded(RowWork waiter)
        {
            if (waiter.Outcome != LockOutcome.Left) Finish(write, isDone: false, $"{waiter.Outcome}");
        }
    }

    private void SendWrite(RowScript write, RowWork? waiter) => host.Propose(write.ToWrite(), (outcome, kept) =>
    {
        if (waiter is not null) host.Coordinator.Leave(waiter, Now);
        if (outcome != OperationOutcome.Applied) Finish(write, outcome == OperationOutcome.Unknown ? null : false, $"{outcome}");
        else if (!NamedStateMachine.TryReadReply(kept, out ReadOnlyMemory<byte> reply)) Finish(write, isDone: null, "Halted");
        else if (reply.Span is [(byte)'!', (byte)EngineRejection.Skipped, _, ..]) Finish(write, isDone: false, "Canceled");
        else if (!reply.Span.StartsWith(CommitCommand.BusyReply)) Finish(write, isDone: true, "");
        else if (Utf8Parser.TryParse(reply.Span[CommitCommand.BusyReply.Length..], out long turn, out _)) AwaitTurn(write, turn);
    });

    /// <param name="script">The transaction or write.</param>
    /// <param name="isDone">Null if the outcome is unknown.</param>
    /// <param name="outcome">What the caller was told.</param>
    private void Finish(RowScript script, bool? isDone, string outcome)
    {
        if (isDone == true) Workload.Outcomes.OnDone(script.Id);
        else Failure = $"{_intent} {script.Id} has ended as {outcome}";
        if (isDone == false) Workload.Outcomes.OnNotDone(script.Id, outcome);
        IsBusy = false;
        if (_assigned.TryDequeue(out CallerIntent next)) Begin(next);
        else if (!world.IsSettled) Think();
    }
}
