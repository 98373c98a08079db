using DEngine.Core.StateMachine.Control;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Determines whether a restore from an archive (the continuous backup) has reproduced the state that the old cluster had (B5). The replica executes
/// the archived steps, that is, the commands and other work from the old log. A step is trusted if the code has the version that it was written for,
/// as after a restart. Newer code may have dropped that version's behavior, and the log does not contain a state that an operator has adopted. In
/// those two cases, the result is trusted only once a later state has the hash that the old cluster agreed on.
/// </summary>
internal sealed class ArchivedCommands
{
    private readonly long _lastIndex;
    private readonly int _newestVersion;
    private (long Index, string Reason) _mismatch;
    private long _confirmedIndex;

    /// <param name="steps">
    /// The steps that a replica is about to execute. The steps up to the last <see cref="MachineStep.EndsArchive"/> come from an archive.
    /// </param>
    public ArchivedCommands(IEnumerable<MachineStep> steps)
    {
        int version = 0;
        foreach (MachineStep step in steps)
        {
            version = Math.Max(version, step.Context.Version);
            if (step.EndsArchive) (_lastIndex, _newestVersion) = (step.Index, version);
        }
    }

    /// <summary>The reason why the state may differ from the old cluster's, or null if it does not. Read it after all steps have been executed.</summary>
    public MachineFault? Fault => _mismatch.Index <= _confirmedIndex ? null
        : FaultAt(_mismatch.Index, $"{_mismatch.Reason}, and {(_confirmedIndex == 0 ? "no comparison of the old cluster confirms the result"
            : $"the old cluster's comparisons confirm the result only up to entry {_confirmedIndex}")}");

    public bool Has(long index) => index <= _lastIndex;

    /// <param name="index">The index of the entry.</param>
    /// <param name="reason">A clause that gives the reason, and names the entry.</param>
    public MachineFault FaultAt(long index, string reason) =>
        MachineFault.OfRestoredArchive(index, $"{reason}. The restored point needs version {_newestVersion} of its code");

    public void OnExecuting(in MachineStep step, int codeVersion)
    {
        if (!Has(step.Index)) return;
        if (step.Kind == StepKind.Adopt)
            RecordMismatch(step.Index, $"an operator has adopted a node's state at entry {step.Index}, which the archive's log does not hold");
        else if (step.RunsCode && step.OldestVersion < codeVersion)
            RecordMismatch(step.Index,
                $"entry {step.Index} needs the behaviour of version {step.OldestVersion}, which this program of version {codeVersion} may have dropped");
    }

    /// <summary>
    /// Records the result of comparing the state with the hash that the old cluster agreed on. The comparison is useful even if the state's type has
    /// changed, because a member that has its default value is not stored, so the two types are often written identically.
    /// </summary>
    public void OnCompared(long checkIndex, bool isEqual)
    {
        if (isEqual) _confirmedIndex = Math.Max(_confirmedIndex, checkIndex);
        else RecordMismatch(checkIndex, $"this program has another type of state, and writes the state at entry {checkIndex} differently");
    }

    private void RecordMismatch(long index, string reason)
    {
        if (index > _mismatch.Index) _mismatch = (index, reason);
    }
}
