namespace DEngine.Server.Tests.Processes;

/// <summary>A node misbehaved in a round. The run ends there, and its history is kept.</summary>
internal sealed class FindingException(string message) : Exception(message);
