namespace DEngine.Simulation.Operators;

/// <summary>A step from the runbook.</summary>
/// <param name="Name">What the operator does.</param>
/// <param name="IsAdvised">Whether a node advises the step.</param>
/// <param name="Apply">Takes the step.</param>
internal sealed record Remedy(string Name, bool IsAdvised, Action Apply);
