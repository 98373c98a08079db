namespace DEngine;

/// <summary>
/// Reports that an external call definitely did not take effect, and that a retry would not help. Throw it from an <c>ICallHandler</c>, or from the function
/// that you pass to <c>MachineSimulation.Answer</c>. The service receives <see cref="CallOutcome.Failed"/> and the exception message.
/// </summary>
/// <param name="message">The reason for the failure. Its first 1,000 characters are stored in the replicated log.</param>
/// <param name="innerException">The exception that caused the failure, or null. It is not replicated.</param>
public sealed class CallFailedException(string message, Exception? innerException = null) : Exception(message, innerException);
