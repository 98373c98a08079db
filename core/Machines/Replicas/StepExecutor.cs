using System.Buffers;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Executes a replica's steps (commands and other work from the log) with the application's code, and halts the replica if that code fails. Use it
/// only on the event loop.
/// </summary>
internal sealed class StepExecutor(Replica replica, NamedStateMachine code, ReplicaChecks checks, StateMachineSet set)
{
    /// <param name="step">A step whose version the code supports.</param>
    /// <param name="reply">Receives the reply for the proposer of a command.</param>
    /// <param name="catchUp">The attempt that has taken the step from the journal, or null if the node is applying the step now.</param>
    public void Execute(in MachineStep step, IBufferWriter<byte>? reply, CatchUp? catchUp)
    {
        if (catchUp is { UnconfirmedIndex: > 0 }) checks.CompareBeforeFailedCommand(step, catchUp);
        catchUp?.Archive.OnExecuting(step, code.Version);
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
                    if (isSkipped) Skip(step);
                    else RaiseVersion(step);
                    replica.WantsSnapshot = true;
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
            var fault = new MachineFault(kind, step.Index, $"{what} at entry {step.Index} ({MachineFault.Quote(failure)})");
            bool hasDigest = kind == HaltKind.Command && step.Build != 0 && !replica.IsProvisional;
            replica.Halt(hasDigest ? fault with { Digest = FailureDigest.Of(replica) } : fault, failure, step);
        }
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

    /// <summary>Halts if the step needs another library, unless an operator has adopted this node's results (<see cref="LibraryRule"/>).</summary>
    private bool HaltsForLibrary(in MachineStep step, CatchUp? catchUp)
    {
        if (step.Shape == 0 || step.Index < catchUp?.AdoptedIndex) return false;
        if (LibraryRule.FindFault(step, code.Database?.Library ?? "", replica.Record) is not { } fault) return false;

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
        // A migration may need settings that a database can change only between transactions, so it is published on its own.
        DurableState? durable = code.Durable;
        if (durable is not null) code.Publish(step.Index - 1);
        code.OnVersionRaised(step, isReplay: !replica.IsRunning);
        durable?.Record(step, replica.ReplyHash, reply: []);
        if (durable is not null) code.Publish(step.Index);
        if (code.Database is { } database && database.SchemaVersion < step.Context.Version)
            replica.Recent.OnFailed("The migration was rolled back"u8, database.FindMigrationFailure(step.Context.Version));
        else replica.Recent.OnApplied([]);
    }

    private void Apply(in MachineStep step, IBufferWriter<byte>? reply)
    {
        if (step.LeaderBuild != 0 && step.LeaderBuild != code.Build && replica.DependsOnBuild(step)) replica.SetProvisionalIndex(step.Index);
        ReadOnlySpan<byte> result = code.Apply(step, isReplay: !replica.IsRunning);
        if (step.Context.Level >= FeatureLevel.Second)
        {
            var chain = default(StateHash);
            chain.Add(replica.ReplyHash);
            chain.Add((ulong)step.Index);
            chain.Add(result);
            chain.Add(code.StateDigest);
            replica.ReplyHash = chain.Value();
        }

        code.Durable?.Record(step, replica.ReplyHash, result);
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
