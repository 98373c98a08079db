namespace DEngine.Core.StateMachine;

/// <summary>
/// A state machine whose code changes from release to release. The cluster's version stands in the log, and <see cref="ApplyContext.Version"/> gives it. It
/// rises only on request, once every member runs the newer code. See docs/guides/releases.md.
/// </summary>
public interface IVersionedStateMachine : IStateMachine
{
    /// <summary>Of this code, from 1; 0: none is declared. The code applies the entries of every version up to this one.</summary>
    int Version { get; }

    /// <summary>The first version that can apply a command. A leader refuses it until the cluster's version has risen so far.</summary>
    int VersionOf(ReadOnlySpan<byte> command) => 0;

    /// <summary>Lets the state change when the cluster's version is raised. Called like <c>Apply</c>, once for each raise.</summary>
    /// <param name="previousVersion">The cluster's version until now.</param>
    /// <param name="context">Has the new version.</param>
    void OnVersionRaised(int previousVersion, in ApplyContext context)
    {
    }
}
