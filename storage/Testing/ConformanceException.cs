namespace DEngine.Testing;

/// <summary>The exception that is thrown when an implementation under test violates the contract of its interface.</summary>
/// <param name="message">A description of the expected and the actual behavior.</param>
/// <param name="inner">The exception that shows where the failure occurred, or null.</param>
public sealed class ConformanceException(string message, Exception? inner = null) : Exception(message, inner);
