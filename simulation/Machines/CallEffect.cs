namespace DEngine.Simulation.Machines;

/// <summary>
/// Describes an action that the simulated external system performed for one of the service's external calls, which is identified by its idempotency key. The
/// effect has happened whether or not the service has received the response, and restoring a backup does not undo it.
/// </summary>
/// <param name="Key">The idempotency key of the external call.</param>
/// <param name="Request">The first request that the simulated external system received with this call's idempotency key.</param>
/// <param name="Answer">The external system's response to the call's first request, and to every retry of it.</param>
public sealed record CallEffect(string Key, object Request, object? Answer);
