namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>The connection that a client has breaks; nothing if it has none.</summary>
/// <param name="Client">Whose: the one that has made it, by position.</param>
/// <param name="IsReset">Both ends are told; else it falls silent, and neither is.</param>
internal sealed record WireStep(int Client, bool IsReset) : ClientStep(Client);
