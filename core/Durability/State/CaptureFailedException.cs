namespace DEngine.Core.StateMachine;

/// <summary>A state is sound, but cannot be written as a snapshot. The node goes on; if it lasts, the state machine halts.</summary>
public sealed class CaptureFailedException(string message, Exception? inner = null) : Exception(message, inner);
