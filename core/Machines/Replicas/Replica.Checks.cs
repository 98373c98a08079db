using System.Diagnostics.CodeAnalysis;
using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Replicas;

/// <content>Holds its replies and its state against what a majority has agreed on (U6), also in a replay of the log.</content>
internal sealed partial class Replica
{
    private OwnCheck? _newest;

    /// <summary>The newest check whose state a majority has agreed on, while this replica has not begun to hash its own.</summary>
    private OwnCheck? _agreed;
    private OwnCheck? _hashing;
    private MachineJob.Read? _sizing;

    /// <summary>The answer to the newest check; null: it has none, or none yet. It gives none before it is known to have what was agreed earlier.</summary>
    public CheckResult? Answer => IsRunning && IsVerified && _newest is { Capture: null } check && check != _hashing
        && check.Index == Record.Comparison.CheckIndex ? check.Result : null;

    /// <summary>Whether its state can be compared at all, beside its replies.</summary>
    public bool HasShape => code is { Shape: not 0 };

    /// <summary>Its size should be found out now, without waiting for a check or a snapshot.</summary>
    public bool WantsSize { get; set; }

    /// <summary>Its state may have outgrown the size that is known. A state can grow faster than it is measured.</summary>
    public bool IsBeingSized => IsRunning && Record.IsUsed && (WantsSize || (_job is not null && _job == _sizing));

    /// <summary>No state that a majority has agreed on waits to be compared with its own.</summary>
    public bool IsVerified => _agreed is null && _hashing?.AgreedState is null;

    private void BeginCheck(in MachineStep step)
    {
        if (_newest != _agreed) _newest?.DropCapture();
        _newest = new OwnCheck(step.Index) { Result = new CheckResult(_replies, 0, 0) };
        if (step.Subject == 0 || !HasShape) return;
        code!.Publish(step.Index);
        _newest.Capture = code.Capture();
    }

    private void OnAgreed(in MachineStep step)
    {
        if (_newest is not { } check || check.Index != step.Subject) return;
        if (step.Kind == StepKind.RepliesAgreed)
        {
            if (check.Result.Replies != step.Digest) HaltDiffering(check.Index, $"its replies up to entry {check.Index} are not those that a majority gave");
            return;
        }

        if (step.Shape != code!.Shape && !_archived.Has(step.Index)) return;
        (check.AgreedState, check.AgreedShape) = (step.Digest, step.Shape);
        if (check.Capture is null)
        {
            Compare(check);
            return;
        }

        _agreed?.DropCapture();
        _agreed = check;
    }

    private void Compare(OwnCheck check)
    {
        if (check.Result.Shape == 0 || check.AgreedState is not { } agreed) return;
        if (agreed != check.Result.State && check.AgreedShape == check.Result.Shape)
            HaltDiffering(check.Index, $"its state at entry {check.Index} is not the one that a majority had");
        else
            _archived.OnCompared(check.Index, isEqual: agreed == check.Result.State);
    }

    private void HaltDiffering(long index, string cause) => Halt(_archived.Has(index) ? _archived.FaultAt(index, cause) : new MachineFault(HaltKind.Differs, index, cause));

    private MachineJob.Read? BeginHash()
    {
        if ((_agreed ?? (IsRunning ? _newest : null)) is not { Capture: { } capture } check) return null;
        (_hashing, _agreed, check.Capture) = (check, null, null);
        return new MachineJob.Read(capture);
    }

    [SuppressMessage("Design", "CA1031", Justification = "A state that cannot be captured halts the state machine at its next snapshot.")]
    private MachineJob.Read? BeginSizing()
    {
        if (!WantsSize || !IsRunning || !Record.IsUsed) return null;
        WantsSize = false;
        try
        {
            return _sizing = new MachineJob.Read(code!.Capture());
        }
        catch (Exception)
        {
            return null;
        }
    }

    private void OnHashed(MachineJob.Read job)
    {
        if (_hashing is not { } check) return;
        _hashing = null;
        if (job.Failure is null)
        {
            check.Result = check.Result with { Shape = code!.Shape, State = job.Hash };
            Compare(check);
        }
        else if (code!.Version > 0 && code.IsLasting(job.Failure))
        {
            // A program without a version goes on until a snapshot is due, as it always has: a later command may mend its state.
            HaltUnsaved(check.Index, job.Failure);
        }
    }

    private void DropChecks()
    {
        _newest?.DropCapture();
        _agreed?.DropCapture();
        _newest = _agreed = _hashing = null;
    }

    private sealed class OwnCheck(long index)
    {
        public long Index => index;

        public CheckResult Result { get; set; }

        /// <summary>Still to be hashed.</summary>
        public IStateCapture? Capture { get; set; }

        public ulong? AgreedState { get; set; }

        public uint AgreedShape { get; set; }

        public void DropCapture()
        {
            Quietly.Dispose(Capture);
            Capture = null;
        }
    }
}
