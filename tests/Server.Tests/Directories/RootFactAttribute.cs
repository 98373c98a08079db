namespace DEngine.Server.Tests.Directories;

/// <summary>A test that hands files to another user: skipped, with a line that says so, unless it runs as root on Linux.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class RootFactAttribute : FactAttribute
{
    public override string? Skip => OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess ? null : "only root may change the owner of a file";
}
