namespace DEngine.Engine;

/// <summary>A critical alert whose condition holds on this node.</summary>
/// <param name="Name">The alert's name in examples/monitoring/alerts.yml and in the runbook.</param>
/// <param name="Message">One sentence for an operator. The monitoring port serves it to anyone, so it contains no keys, users or service names.</param>
internal sealed record CriticalAlert(string Name, string Message);
