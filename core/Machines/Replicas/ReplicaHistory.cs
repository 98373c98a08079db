using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Holds what a replica is rebuilt from after a halt: its last good state, and every step (command or other work from the log) since (U8). Use it
/// only on the event loop.
/// </summary>
/// <param name="baseIndex">The last index of the snapshot that the history starts from, or 0 if there is none.</param>
internal sealed class ReplicaHistory(long baseIndex)
{
    public StepJournal Journal { get; } = new();

    /// <summary>The journal has every step after this index.</summary>
    public long BaseIndex { get; private set; } = baseIndex;

    /// <summary>The last good state, from a halt until the replica has saved a newer one. While this is null, that state is in the node's snapshot.</summary>
    public MachineImage? Image { get; set; }

    /// <summary>The index of the newest check whose agreed hash of the replies has been in the journal, or 0 if there is none.</summary>
    public long RepliesAgreedIndex { get; private set; }

    /// <summary>The index of the newest check whose agreed hash of the state has been in the journal, or 0 if there is none.</summary>
    public long StateAgreedIndex { get; private set; }

    public void Add(in MachineStep step)
    {
        long newest = Journal.LastIndex ?? BaseIndex;
        Invariant.Holds(step.Index >= newest && step.Index > BaseIndex, "a replica's journal is in the order of the log (U8)", step.Index, newest);
        Journal.Add(step);
        NoteAgreement(step);
    }

    public IEnumerable<MachineStep> StepsAfter(long index) => Journal.From(Journal.CountUpTo(index));

    /// <summary>Returns the initial state if the journal starts from it because no snapshot contains the state machine, and otherwise null.</summary>
    public MachineImage? InitialImageIfNeverSaved(MachineRecord record) => !record.IsUsed || BaseIndex == 0 ? MachineImage.Initial(BaseIndex) : null;

    /// <summary>Extends the history back to an image that was read from the snapshot.</summary>
    /// <param name="image">The last good state.</param>
    /// <param name="steps">The steps from the image to the end of the snapshot.</param>
    public void Prepend(MachineImage image, List<MachineStep> steps)
    {
        Journal.Prepend(steps);
        foreach (MachineStep step in steps) NoteAgreement(step);
        (Image, BaseIndex) = (image, image.Index);
    }

    /// <summary>Removes the steps that a snapshot covers, except for those that come after <see cref="Image"/>.</summary>
    /// <returns>The number of steps removed.</returns>
    public int Trim(long snapshotIndex)
    {
        long index = Math.Min(snapshotIndex, Image?.Index ?? long.MaxValue);
        if (index <= BaseIndex) return 0;
        int count = Journal.CountUpTo(index);
        Journal.RemoveFirst(count);
        BaseIndex = index;
        return count;
    }

    private void NoteAgreement(in MachineStep step)
    {
        if (step.Kind == StepKind.RepliesAgreed) RepliesAgreedIndex = Math.Max(RepliesAgreedIndex, step.Subject);
        else if (step.Kind == StepKind.StateAgreed) StateAgreedIndex = Math.Max(StateAgreedIndex, step.Subject);
    }
}
