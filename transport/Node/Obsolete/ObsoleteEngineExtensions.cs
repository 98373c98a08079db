using System.ComponentModel;

namespace DEngine;

/// <summary>Lets source code written against 0.1.0-preview compile: the argument name <c>cancellation</c>, and roles compared with text.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ObsoleteEngineExtensions
{
    private const string RoleAsText = "Compare with a member of NodeRole.";

    /// <summary>Calls the engine's method of this name.</summary>
    [Obsolete(OldNames.Cancellation)]
    public static Task<LeaderInfo> WaitReadyAsync(this EmbeddedEngine engine, CancellationToken cancellation) => engine.WaitReadyAsync(cancellation);

    /// <summary>Calls the engine's method of this name.</summary>
    [Obsolete(OldNames.Cancellation)]
    public static Task<EngineStatus> GetStatusAsync(this EmbeddedEngine engine, CancellationToken cancellation) => engine.GetStatusAsync(cancellation);

    /// <summary>Calls the engine's method of this name.</summary>
    [Obsolete(OldNames.Cancellation)]
    public static Task TransferLeadershipAsync(this EmbeddedEngine engine, uint? target = null, CancellationToken cancellation = default) =>
        engine.TransferLeadershipAsync(target, cancellation);

    /// <summary>Calls the engine's method of this name.</summary>
    [Obsolete(OldNames.Cancellation)]
    public static Task ReplaceMemberAsync(this EmbeddedEngine engine, uint node, CancellationToken cancellation) =>
        engine.ReplaceMemberAsync(node, cancellation);

    /// <summary>Calls the engine's method of this name.</summary>
    [Obsolete(OldNames.Cancellation)]
    public static Task StopAsync(this EmbeddedEngine engine, CancellationToken cancellation) => engine.StopAsync(cancellation);

    extension(NodeRole)
    {
        /// <summary>Returns whether the role has the given name, such as "leader".</summary>
        [Obsolete(RoleAsText)]
        public static bool operator ==(NodeRole role, string name) => role.ToString().Equals(name, StringComparison.OrdinalIgnoreCase);

        /// <summary>Returns whether the role does not have the given name.</summary>
        [Obsolete(RoleAsText)]
        public static bool operator !=(NodeRole role, string name) => !(role == name);
    }
}
