namespace DEngine.Server.Tests.Releases;

/// <summary>A test that runs the server of release dd92420: skipped, with a line that says so, where none is named.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ReleasedFactAttribute : FactAttribute
{
    public static string Program { get; } = Environment.GetEnvironmentVariable("DENGINE_RELEASED_PROGRAM") ?? "";

    public override string? Skip => Program.Length == 0 ? "DENGINE_RELEASED_PROGRAM names no server of dd92420; `make test-update` builds one." : null;
}
