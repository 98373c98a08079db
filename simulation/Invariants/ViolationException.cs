namespace DEngine.Simulation.Invariants;

/// <summary>
/// The exception that is thrown when a guarantee is violated. The message says what happened and where, and the run's result adds when. It begins with the
/// checker's name (docs/internals/invariants.md).
/// </summary>
internal sealed class ViolationException(string message, Exception? cause = null) : Exception(message, cause);
