namespace DEngine.Server.Tests.Balancer;

/// <summary>A test that needs HAProxy. It is skipped, with a message, where HAProxy is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class HAProxyFactAttribute : FactAttribute
{
    public static string? Executable { get; } = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Append("/usr/sbin")
        .Select(directory => Path.Combine(directory, "haproxy")).FirstOrDefault(File.Exists);

    public override string? Skip => Executable is null ? "haproxy is not installed" : null;
}
