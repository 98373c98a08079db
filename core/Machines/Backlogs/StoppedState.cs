using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// The intact state in the files of a database that has halted for a cancellation. A leader can send it, with the later steps, to a follower that the
/// quorum needs in order to decide that cancellation (U22).
/// </summary>
/// <param name="Header">Describes the state.</param>
/// <param name="Files">Identifies the files while they hold it.</param>
/// <param name="Next">The first step that it lacks.</param>
internal sealed record StoppedState(ImageHeader Header, StateReference Files, PendingStep Next)
{
    /// <summary>Returns the steps that follow the state, or null if the journal lacks some, or an operator has overruled the state since.</summary>
    public MachineStep[]? FindSteps(ReplicaHistory history)
    {
        if (history.BaseIndex >= Next.Step.Index) return null;

        // One entry can have several steps, and a catch-up has left out every skipped command before it reaches the step that skips it.
        MachineStep[] steps =
        [
            .. history.StepsAfter(Next.Step.Index - 1).SkipWhile(step => step.Kind != Next.Step.Kind)
                .Where(step => !(Overrules(step) && step.Kind == StepKind.Skip && Next.CatchUp?.Skips(step.Subject) == true)),
        ];
        return Array.Exists(steps, step => Overrules(step)) ? null : steps;
    }

    private bool Overrules(in MachineStep step) => step.Kind == StepKind.Adopt || (step.Kind == StepKind.Skip && step.Subject < Next.Step.Index);
}
