namespace DEngine.Server.Tests.Balancer;

/// <summary>A test behind HAProxy: skipped, with a line that says so, where that is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class HAProxyFactAttribute : FactAttribute
{
    public static string? Executable { get; } = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Append("/usr/sbin")
        .Select(directory => Path.Combine(directory, "haproxy")).FirstOrDefault(File.Exists);

    public override string? Skip => Executable is null ? "haproxy is not installed" : null;
}
