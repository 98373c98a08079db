using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using DEngine.Core.Nodes;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.PropertyTests.Edits;

/// <summary>
/// Simulates a developer who sends commands to a service, stops or kills its only node, edits the code and starts it again. Later, more members join. Every
/// reply and every state after a restart is compared with a <see cref="BankModel"/>.
/// </summary>
internal sealed class EditAndRunProperty(TestDice dice, HashSet<EditSituation> reached) : IDisposable
{
    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(5), WaitLimit = TimeSpan.FromSeconds(30);

    private readonly SimulatedDisk[] _disks = [new(), new(), new()];

    /// <summary>The process of each node, or null while the node is down.</summary>
    private readonly BankProcess?[] _processes = new BankProcess?[3];
    private readonly BankModel _model = new();
    private readonly bool _hasBackup = dice.OneIn(8);
    private readonly bool _hasPages = !dice.OneIn(3);
    private BankCode _code = new(Fee: 0, CommandCount: 1, HasTips: false, NoteLength: dice.OneIn(4) ? 20_000 : 0);
    private bool _hasSavedOldEffects;
    private TimeSpan _now;

    private BankProcess First => _processes[0]!;

    public void Check()
    {
        Start(0);
        WaitForStartup(0);
        Send(command: 0);
        if (_hasBackup)
        {
            CheckNewCommandIsRejected();
            reached.Add(EditSituation.RejectionWithBackup);
            return;
        }

        for (int edits = dice.Between(1, 5); edits > 0; edits--)
        {
            SendCommands();
            EditAndRestart();
        }

        SendCommands();
        Join(1);
        CheckNewCommandIsRejected();
        reached.Add(EditSituation.RejectionWithTwoMembers);
        if (dice.OneIn(2)) return;
        Join(2);
        if (_hasSavedOldEffects) reached.Add(EditSituation.ThirdMemberJoinsAfterRestart);
    }

    public void Dispose()
    {
        foreach (SimulatedDisk disk in _disks) disk.Dispose();
    }

    private void SendCommands()
    {
        for (int count = dice.Below(4); count > 0; count--)
        {
            Send(dice.Below(_code.CommandCount));
            if (dice.OneIn(3)) Run(steps: dice.Below(400));
        }
    }

    private void EditAndRestart()
    {
        BankCode old = _code;
        bool isGraceful = dice.OneIn(2);
        if (isGraceful) Stop(0);
        else RunUntilKill();
        bool wasSaving = !isGraceful && First.IsSaving;

        // The last command is reserved for CheckNewCommandIsRejected.
        if (!dice.OneIn(3)) _code = _code with { Fee = _code.Fee + 1 };
        if (dice.OneIn(3)) _code = _code with { CommandCount = Math.Min(_code.CommandCount + 1, BankCode.Commands.Length - 1) };
        if (dice.OneIn(3)) _code = _code with { HasTips = true };
        if (dice.OneIn(2)) _code = _code with { UnrelatedEdits = _code.UnrelatedEdits + 1 };
        if (RestartFirst())
        {
            if (!isGraceful || _code.Fee == old.Fee) return;
            _hasSavedOldEffects = true;
            reached.Add(EditSituation.ChangedHandlerAfterGracefulStop);
            return;
        }

        bool hasSavedHalt = dice.OneIn(2) && SaveSnapshot();
        if (!_model.MayHalt(_code.Fee))
        {
            // Follow the advice for an edit that does not affect existing commands.
            RunUntil(() => First.Replica.Record.Halts.Count > 0);
            Execute(CommandBuffer.Copy(new MachineControl.Adopt(BankProcess.ServiceName, First.Node.Id).ToBytes()));
            RunUntil(() => First.Outage is null);
            _model.CheckRestart(BankCode.StateOf(First.Service), _code.Fee, _now);
            Stop(0);
            Assert.True(RestartFirst(), "The adopted code halts.");
            reached.Add(EditSituation.AdoptionAfterUnrelatedEdit);
            return;
        }

        // Follow the other advice in the error: run the old code once, and stop it gracefully.
        if (dice.OneIn(2)) Shutdown(0);
        (BankCode edited, _code) = (_code, old);
        Assert.True(RestartFirst(), "The old code halts too.");
        Stop(0);
        _code = edited;
        Assert.True(RestartFirst(), "The edited code halts after a graceful stop.");
        reached.Add(EditSituation.HaltAndRecoveryWithOldCode);
        if (wasSaving) reached.Add(EditSituation.HaltAfterKillDuringSnapshot);
        if (hasSavedHalt) reached.Add(EditSituation.SnapshotDuringHalt);
    }

    private bool SaveSnapshot()
    {
        bool hasBegun = First.Node.SaveSnapshot();
        RunUntil(() => !First.IsSaving);
        return hasBegun;
    }

    /// <summary>Runs the first node up to the moment at which it is killed.</summary>
    private void RunUntilKill()
    {
        switch (dice.Below(5))
        {
            case 0:
                Run(steps: dice.Below(400));
                break;
            case 1:
                Submit(dice.Below(_code.CommandCount));
                Run(steps: dice.Below(5));
                if (First.Response is null) reached.Add(EditSituation.KillDuringCommand);
                else CheckResponse();
                break;
            case 2:
                _ = First.Node.Machines!.PrepareStop(_now);
                Run(steps: dice.Below(5));
                if (First.IsSaving) reached.Add(EditSituation.KillDuringGracefulStop);
                break;
            default:
                // The hash of this command's result is then the last entry, which the next startup does not know to be committed.
                Send(dice.Below(_code.CommandCount));
                long commandIndex = First.Node.AppliedIndex;
                RunUntil(() => First.ComparedIndex >= commandIndex);
                break;
        }

        _model.OnKilled(_now);
    }

    /// <summary>Starts the first node with the current code, and checks its state.</summary>
    /// <returns>False if the service has halted, and the guide allows that.</returns>
    private bool RestartFirst()
    {
        while (dice.OneIn(4))
        {
            Start(0);
            Run(steps: dice.Below(20));
            reached.Add(EditSituation.KillDuringStartup);
        }

        Start(0);
        WaitForStartup(0);
        if (First.Outage is { } outage)
        {
            Assert.True(First.Fault!.Kind == HaltKind.Unconfirmed ? _model.MayBeUnconfirmed : _model.MayHalt(_code.Fee), outage);
            Assert.Contains("its code has changed", outage, StringComparison.Ordinal);
            return false;
        }

        _model.CheckRestart(BankCode.StateOf(First.Service), _code.Fee, _now);
        return true;
    }

    private void Join(int node)
    {
        int members = First.Node.Raft.Membership.Members.Length;
        Start(node);
        if (dice.OneIn(2))
        {
            if (!dice.OneIn(4)) RunUntil(() => First.Node.Raft.Membership.Members.Length > members);
            Run(steps: dice.Below(4));
            bool hasData = _processes[node]!.Node.AppliedIndex > 0;
            _model.OnKilled(_now);
            Start(0);
            if (First.Node.Raft.Membership.Members.Length == members) reached.Add(EditSituation.KillBeforeJoin);
            else if (!hasData && _hasSavedOldEffects) reached.Add(EditSituation.KillBeforeNewMemberHasData);
        }

        RunUntil(() => _processes[node]!.Node.AppliedIndex > 0);
        CheckAllMembers();
        if (_hasSavedOldEffects) reached.Add(EditSituation.JoinAfterChangedHandler);
    }

    /// <summary>Restarts every member with one more command, which the cluster must reject because it has no new version.</summary>
    private void CheckNewCommandIsRejected()
    {
        int added = _code.CommandCount;
        _code = _code with { CommandCount = added + 1 };
        for (int node = 0; node < _processes.Length && _processes[node] is not null; node++)
        {
            // A kill in the last second after a command would halt the edited code.
            if (dice.OneIn(2)) Shutdown(node);
            else Run(steps: 300);
            Start(node);
            WaitForStartup(node);
        }

        // A request that the first node made while it was the only member must have no effect if it reaches the log after the join.
        if (!_hasBackup) Execute(CommandBuffer.Copy(new MachineControl.AcceptEdit(BankProcess.ServiceName).ToBytes()));
        Assert.Equal(OperationOutcome.Malformed, Execute(Encode(added, amount: 1, tip: 0)));
        Assert.Empty(First.Events.OfType<MachineEditAccepted>());
        Send(dice.Below(added));
        CheckAllMembers();
    }

    private void CheckAllMembers()
    {
        for (int node = 0; node < _processes.Length && _processes[node] is { } process; node++)
        {
            WaitForStartup(node);
            if (process.Events.OfType<MachineHalted>().FirstOrDefault() is { } halted) Assert.Fail(halted.Reason);
            _model.Check(BankCode.StateOf(process.Service));
        }
    }

    private void Send(int command)
    {
        int tip = Submit(command);
        RunUntil(() => First.Response is not null);
        CheckResponse();
        if (command > 0) reached.Add(EditSituation.NewCommandApplied);
        if (tip > 0) reached.Add(EditSituation.NewMemberStored);
    }

    /// <returns>The tip in the command.</returns>
    private int Submit(int command)
    {
        (int amount, int tip) = (dice.Between(100, 999), command == 0 && _code.HasTips ? dice.Below(10) : 0);
        _model.OnSent(amount, tip, _code.Fee);
        First.SubmitCommand(Encode(command, amount, tip), _now);
        return tip;
    }

    private void CheckResponse()
    {
        (OperationOutcome outcome, byte[] reply) = First.Response!.Value;
        Assert.Equal(OperationOutcome.Applied, outcome);
        _model.OnAcknowledged(_now);
        Assert.Equal(_model.Balance.ToString(CultureInfo.InvariantCulture), ServiceReply.TryRead(reply)?.Text);
    }

    private OperationOutcome Execute(CommandBuffer command)
    {
        First.SubmitCommand(command, _now);
        RunUntil(() => First.Response is not null);
        return First.Response!.Value.Outcome;
    }

    internal static CommandBuffer Encode(int command, int amount, int tip)
    {
        string json = tip == 0 ? $$"""{"Amount":{{amount}}}""" : $$"""{"Amount":{{amount}},"Tip":{{tip}}}""";
        var call = new ServiceCommand.Call(BankCode.Commands[command], IdempotencyKey: "", Encoding.UTF8.GetBytes(json), IsRemote: false);
        return call.Encode(NamePrefix.Of(BankProcess.ServiceName));
    }

    /// <summary>Starts a node with the current code. If the node is running, it is killed first.</summary>
    private void Start(int node)
    {
        SnapshotPolicy snapshots = dice.OneIn(2) ? new() { EntriesMax = dice.Between(2, 10), RetainedEntries = dice.Below(60) } : new();

        // The host sets the directory unless continuous backup is configured.
        var options = new NodeOptions { Snapshots = snapshots, DevelopmentDirectory = _hasBackup ? null : "data" };
        _processes[node] = new BankProcess(new NodeId((uint)node + 1), _disks[node], _code, options, _hasPages, dice, _now);
    }

    /// <summary>Waits until a node has applied everything that is committed, and has compared the result with the log.</summary>
    private void WaitForStartup(int node)
    {
        BankProcess process = _processes[node]!;
        process.SubmitRead();
        RunUntil(() =>
        {
            if (process.ReadResponse is not (null or ReadStatus.Ready)) process.SubmitRead();
            return process.ReadResponse == ReadStatus.Ready && process.Node.Machines!.IsVerified && (process.Outage is null || process.Fault is not null);
        });
    }

    private void Stop(int node)
    {
        Shutdown(node);
        _model.OnStopped();
    }

    /// <summary>Stops a node gracefully, in the same order as the host does.</summary>
    private void Shutdown(int node)
    {
        BankProcess process = _processes[node]!;
        RunUntil(() => process.Node.Machines!.PrepareStop(_now));
        process.CloseLog(_now);
        _processes[node] = null;
    }

    private void RunUntil(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        for (TimeSpan deadline = _now + WaitLimit; !condition(); Run(steps: 1))
        {
            if (_now > deadline) Assert.Fail($"Timed out while waiting for {text}");
        }
    }

    private void Run(int steps)
    {
        for (; steps > 0; steps--)
        {
            _now += StepTime;
            foreach (BankProcess? process in _processes)
            {
                if (process is null) continue;
                process.Step(_now);
                while (process.Outbox.TryDequeue(out var sent))
                    _processes[sent.Target.Value - 1]?.Node.Deliver(process.Node.Id, sent.Stamp, sent.Frame, _now, sent.Stamp.Incarnation);
            }
        }
    }
}
