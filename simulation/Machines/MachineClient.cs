using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>One simulated client of a workload that depends on the state and on the client's replies.</summary>
/// <param name="Generate">Generates the client's next command, given the reference replica.</param>
/// <param name="OnReply">Called with one of the client's commands and the reply that the client received.</param>
internal sealed record MachineClient(Func<Dice, IStateMachine, byte[]> Generate, Action<byte[], byte[]> OnReply);
