namespace DEngine.Server.Tests.Processes;

/// <summary>A test that inspects system calls, and is skipped with a reason if strace is missing or may not trace.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class StraceFactAttribute : FactAttribute
{
    public override string? Skip => Strace.Missing;
}
