namespace DEngine.Server.Tests.Releases;

/// <summary>A test that runs programs of the last release, and is skipped with a reason if they are not built.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ReleasedFactAttribute : FactAttribute
{
    public override string? Skip =>
        LastRelease.IsBuilt ? null : "DENGINE_RELEASES names no folder with the last release; `make release-check PARTS=update` builds it.";
}
