namespace DEngine.Core.StateMachine;

/// <summary>
/// A state machine that declares a version number, so that its behavior can change safely. The log records which version is in effect
/// (<see cref="ApplyContext.Version"/>). Deploying newer code does not change that version. Once every member runs the newer code, you switch to its version
/// with <c>dengine machine raise</c> or <c>RaiseVersionAsync</c>.
/// </summary>
/// <remarks>See docs/guides/releases.md.</remarks>
public interface IVersionedStateMachine : IStateMachine
{
    /// <summary>
    /// Gets the version that this state machine's code declares, starting at 1, or 0 if no version is declared. The code must be able to apply the log entries
    /// of every version up to and including this one.
    /// </summary>
    int Version { get; }

    /// <summary>
    /// Returns the first version of this state machine that can apply a command. The leader rejects the command until the cluster has switched to that version.
    /// </summary>
    /// <param name="command">The encoded command.</param>
    /// <returns>The minimum version. The default implementation returns 0, which allows the command in every version.</returns>
    int VersionOf(ReadOnlySpan<byte> command) => 0;

    /// <summary>
    /// Migrates the state when the cluster switches to a newer version of this state machine (<c>dengine machine raise</c>). It is called once for each such
    /// switch, and must follow the same rules as <c>Apply</c>, such as being deterministic.
    /// </summary>
    /// <param name="previousVersion">The state machine's version before the upgrade.</param>
    /// <param name="context">The context of the log entry, which contains the new version.</param>
    void OnVersionRaised(int previousVersion, in ApplyContext context)
    {
    }
}
