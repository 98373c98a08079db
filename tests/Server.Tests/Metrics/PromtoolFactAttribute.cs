namespace DEngine.Server.Tests.Metrics;

/// <summary>A test that needs Prometheus' promtool, and is skipped with a reason if that is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class PromtoolFactAttribute : FactAttribute
{
    public override string? Skip =>
        Environment.GetEnvironmentVariable("PATH")?.Split(Path.PathSeparator).Any(folder => File.Exists(Path.Combine(folder, "promtool"))) is true
        ? null
        : "promtool is not on the path; Debian has it in the package prometheus";
}
