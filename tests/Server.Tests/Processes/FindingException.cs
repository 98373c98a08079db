namespace DEngine.Server.Tests.Processes;

/// <summary>A node did in a round what it must not do; the run ends there, and its history is kept.</summary>
internal sealed class FindingException(string message) : Exception(message);
