using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Locks;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>A step in a <see cref="StepBacklog"/>.</summary>
/// <param name="Step">The step.</param>
/// <param name="CatchUp">The attempt that has taken the step from the journal, or null if the replica was running.</param>
/// <param name="Lock">The write lock just before the step's entry, or null if there was none.</param>
internal readonly record struct PendingStep(MachineStep Step, CatchUp? CatchUp, WriteLock? Lock);
