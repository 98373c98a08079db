namespace DEngine.Simulation.Machines.Services;

/// <summary>How the outside world answers one type of call.</summary>
/// <param name="Answer">Gives the answer to a request, or throws a <see cref="CallFailedException"/>.</param>
/// <param name="KnowsKeys">A repeat of a key has no effect, and gets the first outcome. False: each attempt gets an outcome of its own.</param>
internal sealed record Answerer(Func<Dice, object, object?> Answer, bool KnowsKeys = true);
