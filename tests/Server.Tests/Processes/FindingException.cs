namespace DEngine.Server.Tests.Processes;

/// <summary>Reports that a node misbehaved during a long run, such as the soak test. The run ends there, and any history it recorded is kept.</summary>
internal sealed class FindingException(string message) : Exception(message);
