namespace DEngine;

/// <summary>
/// Thrown by the handler of a call, or by its stand-in in a simulation, to say that a call has certainly not happened, and that no repeat would help.
/// The service gets <see cref="CallOutcome.Failed"/> with the message.
/// </summary>
/// <param name="message">Its first 1,000 characters go into the log.</param>
/// <param name="innerException">Stays in this process.</param>
public sealed class CallFailedException(string message, Exception? innerException = null) : Exception(message, innerException);
