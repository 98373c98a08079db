namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>Breaks a client's connection. The step does nothing if the client has no connection.</summary>
/// <param name="Client">The position of the client that opened the connection.</param>
/// <param name="IsReset">Whether the connection is reset, which notifies both ends. Otherwise it goes silent, and neither end is notified.</param>
internal sealed record WireStep(int Client, bool IsReset) : ClientStep(Client);
