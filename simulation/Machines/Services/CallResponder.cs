namespace DEngine.Simulation.Machines.Services;

/// <summary>Defines how the simulated external system responds to one type of call.</summary>
/// <param name="Respond">Returns the response to a request, or throws a <see cref="CallFailedException"/>.</param>
/// <param name="KnowsKeys">
/// If true, a retry with the same idempotency key has no effect and gets the first outcome. If false, each attempt gets its own outcome.
/// </param>
internal sealed record CallResponder(Func<Dice, object, object?> Respond, bool KnowsKeys = true);
