namespace DEngine.Core.StateMachine;

/// <summary>
/// The exception that is thrown when a state is valid, but cannot be written to a snapshot. The node keeps running; if the failure persists, the state machine
/// halts (stops applying commands).
/// </summary>
/// <param name="message">The error message.</param>
/// <param name="inner">The exception that caused this one, or null.</param>
public sealed class CaptureFailedException(string message, Exception? inner = null) : Exception(message, inner);
