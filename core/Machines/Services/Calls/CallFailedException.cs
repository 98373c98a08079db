namespace DEngine;

/// <summary>
/// The exception that a call handler, or its substitute in a simulation, throws to report that an external call definitely did not take effect, and that a
/// retry would not help. The service receives <see cref="CallOutcome.Failed"/> and the exception message.
/// </summary>
/// <param name="message">The reason for the failure. Its first 1,000 characters are stored in the replicated log.</param>
/// <param name="innerException">The exception that caused the failure, or null. It is not replicated.</param>
public sealed class CallFailedException(string message, Exception? innerException = null) : Exception(message, innerException);
