namespace DEngine.Server.Tests.Directories;

/// <summary>A test that changes the owner of files. It is skipped, with a message, unless it runs as root on Linux.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class RootFactAttribute : FactAttribute
{
    public override string? Skip => OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess ? null : "only root may change the owner of a file";
}
