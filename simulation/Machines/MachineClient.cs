using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>One simulated client of a workload that looks at the state and at its replies.</summary>
/// <param name="Draw">Draws the client's next command, given the reference replica.</param>
/// <param name="OnReply">Told a command of the client and the reply that the client has received.</param>
internal sealed record MachineClient(Func<Dice, IStateMachine, byte[]> Draw, Action<byte[], byte[]> OnReply);
