namespace DEngine.Simulation.Machines;

/// <summary>What the outside world has done for one key. It has happened whether or not the service has learnt of it, and no restore undoes it.</summary>
/// <param name="Key">Of the call.</param>
/// <param name="Request">The first that has arrived under this key.</param>
/// <param name="Answer">What the outside world has answered to it, and to each repeat.</param>
public sealed record CallEffect(string Key, object Request, object? Answer);
