using System.Buffers;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Executes a replica's steps (commands and other work from the log) with the application's code, and halts the replica if that code fails. Use it
/// only on the event loop.
/// </summary>
internal sealed class StepExecutor(Replica replica, NamedStateMachine code, ReplicaChecks checks, StateMachineSet set)
{
    /// <summary>Called when a catch-up takes a step from the journal.</summary>
    public void OnCatchingUp(in MachineStep step, CatchUp catchUp)
    {
        if (catchUp.UnconfirmedIndex > 0) checks.CompareBeforeFailedCommand(step, catchUp);
        catchUp.Archive.OnExecuting(step, code.Version);
    }

    /// <param name="step">A step whose version the code supports.</param>
    /// <param name="reply">Receives the reply for the proposer of a command.</param>
    /// <param name="catchUp">The attempt that has taken the step from the journal, or null if the node is applying the step now.</param>
    public void Execute(in MachineStep step, IBufferWriter<byte>? reply, CatchUp? catchUp)
    {
        bool isSkipped = catchUp?.Skips(step.Index) == true;
        bool hadDirectory = code.Durable is { IsOpen: true };
        try
        {
            switch (step.Kind)
            {
                case StepKind.Command or StepKind.Service:
                    if (TryReplay(step, isSkipped, reply) || (!isSkipped && HaltsForLibrary(step, catchUp))) break;
                    if (isSkipped) Skip(step);
                    else Apply(step, reply);
                    break;
                case StepKind.Begin:
                    code.Begin(Fields.Read(step.Bytes.Span, reader => reader.ReadList(reader.ReadBlock)), step.Index - 1);
                    break;
                case StepKind.Version:
                    if (TryReplay(step, isSkipped, reply: null) || (!isSkipped && HaltsForLibrary(step, catchUp))) break;
                    replica.WantsSnapshot |= isSkipped;
                    if (isSkipped) Skip(step);
                    else RaiseVersion(step);
                    break;
                case StepKind.Check:
                    checks.Begin(step, catchUp);
                    break;
                case StepKind.RepliesAgreed or StepKind.StateAgreed:
                    if (step.Index > (catchUp?.AdoptedIndex ?? 0)) checks.OnAgreed(step);
                    break;
                case StepKind.Skip or StepKind.Adopt:
                    OnOverruled(step, catchUp);
                    break;
                default:
                    Invariant.Broken($"unknown step {step.Kind}");
                    break;
            }

            // Until a checkpoint references the first directory, a restart would discard it and run every command again.
            replica.WantsSnapshot |= !hadDirectory && replica.IsSavedByReference;
        }
        catch (Exception failure) when (set.IsIsolating)
        {
            Halt(step, failure);
        }
    }

    /// <summary>Returns whether a step belongs on the state machine's thread, because it writes to the files. Call it at any time.</summary>
    public bool NeedsThread(in MachineStep step, CatchUp? catchUp)
    {
        if (!step.Context.Rules.HasDatabaseThreads || code.Durable is not { } durable) return false;
        if (step.Kind == StepKind.Check) return step.Subject != 0 && durable is { IsOpen: true, Replay: not { IsAhead: true } };
        bool isInFiles = durable.Replay is { } replay && (replay.Next is not null || replay.IsAdopted(step));
        return step.RunsCode && !isInFiles && catchUp?.Skips(step.Index) != true && code.Version >= step.Context.Version && code.HotReloadProblem is null
            && FindLibraryFault(step, catchUp) is null;
    }

    /// <summary>Gives the state a directory, and publishes it, before a batch begins with a step. Returns false if that has halted the replica.</summary>
    public bool TryPrepareBatch(in MachineStep first)
    {
        if (code.Durable is { IsOpen: false })
        {
            try
            {
                code.MoveIntoDirectory(first.Index - 1);
            }
            catch (Exception failure) when (set.IsIsolating)
            {
                replica.Recent.OnExecuting(first, code.Service, code.Database);
                Halt(first, failure);
                return false;
            }

            replica.WantsSnapshot |= replica.IsSavedByReference;
        }

        return replica.TryPublish(first.Index - 1);
    }

    /// <summary>Does for the steps of a batch whatever the thread could not, and halts the replica if the batch has failed.</summary>
    /// <param name="batch">The batch.</param>
    /// <param name="canceled">The published state if a cancellation has stopped the batch, and otherwise null.</param>
    public void OnBatchDone(StepBatch batch, StoppedState? canceled)
    {
        replica.ReplyHash = batch.ReplyHash;
        code.Bytes = batch.Bytes ?? code.Bytes;
        if (batch.Steps.Length > 0) set.Outcomes++;

        // Only the last ones stay among the recent commands.
        for (int i = Math.Max(0, batch.Position - RecentCommands.CountMax); i < batch.Position; i++)
        {
            MachineStep step = batch.Steps[i].Step;
            replica.Recent.OnExecuting(step, code.Service, code.Database);
            if (step.Kind == StepKind.Version) OnVersionRaised(step);
            else replica.Recent.OnApplied(batch.Replies[i].Own.Span);
        }

        PendingStep? last = batch.Position > 0 ? batch.Steps[batch.Position - 1] : null;
        if (batch.Failure is not { } failure)
        {
            if (replica.IsRunning) code.FlushEvents();
            if (last is { Step.RunsCode: true } ran) replica.NoteSchema(ran.Step);
            if (last is { Step.Kind: StepKind.Check } check) CaptureForCheck(check);
        }
        else if (batch.Stage != BatchStage.Executing)
        {
            replica.HaltOnFiles(isPublishing: batch.Stage == BatchStage.Publishing, last?.Step.Index ?? set.PublishedIndex, failure);
        }
        else
        {
            PendingStep failed = batch.Steps[batch.Position];
            replica.Recent.OnExecuting(failed.Step, code.Service, code.Database);
            if (canceled is not null) replica.Cancellation.Halt(failed, canceled);
            else Halt(failed.Step, failure);
        }
    }

    /// <summary>Makes the replica provisional if this build is about to execute a command whose reply comes from another build.</summary>
    public void MarkIfProvisional(in MachineStep step)
    {
        if (step.LeaderBuild != 0 && step.LeaderBuild != code.Build && replica.DependsOnBuild(step)) replica.SetProvisionalIndex(step.Index);
    }

    private void CaptureForCheck(in PendingStep check)
    {
        try
        {
            checks.Begin(check.Step, check.CatchUp, isRecorded: true);
            set.NeedsAttention = true;
        }
        catch (Exception failure) when (set.IsIsolating)
        {
            Halt(check.Step, failure);
        }
    }

    private void Halt(in MachineStep step, Exception failure)
    {
        int? position = code.TakeFailedBatchPosition();
        if (position is not null) replica.Recent.OnBatchHalted(step, position.Value);
        (HaltKind kind, string what) = step.Kind switch
        {
            _ when position is not null => (HaltKind.Command, $"the application's code has failed on the command at position {position} of the batch"),
            _ when step.IsBatch => (HaltKind.Command, "the application's code has failed on the batch"),
            StepKind.Command or StepKind.Service => (HaltKind.Command, $"the application's code has failed on the command{replica.CommandNameOf(step)}"),
            StepKind.Version => (HaltKind.Command, "the application's OnVersionRaised has failed"),
            StepKind.Begin => (HaltKind.Restore, "the application's code cannot read the initial state"),
            _ => (HaltKind.Save, "the application's code cannot capture the state"),
        };
        var fault = new MachineFault(kind, step.Index, $"{what} at entry {step.Index} ({MachineFault.Quote(failure)})")
        {
            Detail = kind == HaltKind.Command && failure is InvalidDataException ? HaltDetail.UnreadableCommand : HaltDetail.None,
        };
        bool hasDigest = kind == HaltKind.Command && step.Build != 0 && !replica.IsProvisional;
        replica.Halt(hasDigest ? fault with { Digest = FailureDigest.Of(replica) } : fault, failure, step);
    }

    /// <summary>
    /// Takes the outcome of a step from its receipt (the record of it in a durable state machine's files), if those files are already past that step.
    /// </summary>
    /// <returns>False if the step has to be executed.</returns>
    private bool TryReplay(in MachineStep step, bool isSkipped, IBufferWriter<byte>? reply)
    {
        if (code.Durable?.Replay is not { IsAhead: true } replay) return false;
        if (replay.IsAdopted(step))
        {
            replica.Recent.OnApplied([]);
            return true;
        }

        if (replay.Next is not { } next) return false;
        if (replay.TryTake(step) is null)
        {
            if (!isSkipped) replica.HaltMismatched(next, step.Index);
            return !isSkipped;
        }

        replica.ReplyHash = next.Replies;
        replica.Recent.OnApplied(next.Reply.GetValueOrDefault().Span);
        if (isSkipped) replica.Halt(HaltKind.Overruled, step.Index, $"its files contain entry {step.Index}, which an operator has skipped");
        else if (reply is not null) NamedStateMachine.WriteRecorded(reply, next);
        return true;
    }

    /// <summary>Returns a fault if the step needs another library, unless an operator has adopted this node's results (<see cref="LibraryRule"/>).</summary>
    private MachineFault? FindLibraryFault(in MachineStep step, CatchUp? catchUp) =>
        step.Shape == 0 || step.Index < catchUp?.AdoptedIndex ? null : LibraryRule.FindFault(step, code.Database?.Library ?? "", replica.Record);

    private bool HaltsForLibrary(in MachineStep step, CatchUp? catchUp)
    {
        if (FindLibraryFault(step, catchUp) is not { } fault) return false;

        // The other library could not execute the earlier steps again.
        code.Publish(step.Index - 1);
        replica.Halt(fault);
        return true;
    }

    private void Skip(in MachineStep step)
    {
        if (step.Kind == StepKind.Service) code.Service?.Skip(step.Context, step.Bytes);
        replica.Recent.OnSkipped();
    }

    private void RaiseVersion(in MachineStep step)
    {
        StepEffects.RaiseVersion(code, step, isReplay: !replica.IsRunning, replica.ReplyHash);
        OnVersionRaised(step);
    }

    private void OnVersionRaised(in MachineStep step)
    {
        replica.WantsSnapshot = true;
        if (code.Database is { } database && database.SchemaVersion < step.Context.Version)
            replica.Recent.OnFailed("The migration was rolled back"u8, database.FindMigrationFailure(step.Context.Version));
        else replica.Recent.OnApplied([]);
    }

    private void Apply(in MachineStep step, IBufferWriter<byte>? reply)
    {
        MarkIfProvisional(step);
        ulong replyHash = replica.ReplyHash;
        ReadOnlySpan<byte> result = StepEffects.Apply(code, step, isReplay: !replica.IsRunning, ref replyHash);
        replica.ReplyHash = replyHash;
        if (code.Service is null || step.IsBatch) replica.Recent.OnApplied(result);
        else replica.Recent.OnReplied(step.Kind, result, code.Failure);
        if (step.Kind == StepKind.Service && !step.IsBatch) code.WriteServiceReply(reply);
        else code.WriteReply(reply, withFailure: set.IsIsolating);
    }

    /// <summary>Halts the replica unless its state already reflects an operator's skip or adoption.</summary>
    private void OnOverruled(in MachineStep step, CatchUp? catchUp)
    {
        checks.Clear();
        replica.DropOffer();
        if (step.Index < catchUp?.AdoptedIndex) return;
        if (step.Kind == StepKind.Skip)
        {
            if (catchUp?.Skips(step.Subject) == true) return;
            replica.Halt(HaltKind.Overruled, step.Index, $"it has applied entry {step.Subject}, which an operator has skipped");
            return;
        }

        if (catchUp?.Archive.Has(step.Index) == true) return;
        if (step.Subject != set.Node.Value)
        {
            replica.Halt(HaltKind.Overruled, step.Index, $"an operator has chosen the state of node {step.Subject} at entry {step.Index}");
            return;
        }

        replica.OnConfirmed(step.Index);
        replica.WantsSnapshot = true;
        _ = code.Durable?.MatchOrRecordPassiveStep(step, replica.ReplyHash);
    }
}
