using DEngine.Core.Persistence;
using DEngine.Storage.Identity;

namespace DEngine.Testing;

/// <summary>
/// Tells <see cref="LogStorageConformance"/> how to create and crash a log storage implementation. Each fixture is used for one test case, with one storage
/// instance at a time.
/// </summary>
public abstract class LogStorageFixture : IDisposable
{
    /// <summary>
    /// Creates a storage instance, without opening it, on this fixture's storage medium, which is initially empty. The suite disposes of the instance.
    /// </summary>
    public abstract ILogStorage Create();

    /// <summary>
    /// Creates a storage instance without opening it, and passes it the data directory's unique ID and the number of times that a node has started on that
    /// directory. The default implementation returns null, which skips the checks that need these values. If a storage ignores them, a node cannot detect an
    /// outdated log or a log from another directory.
    /// </summary>
    /// <param name="life">The data directory's identity and startup count, which a node passes to its log at startup.</param>
    public virtual ILogStorage? CreateIn(DirectoryLife life) => null;

    /// <summary>
    /// Gets a value that indicates whether <see cref="Crash"/> is supported. If it is false, which is the default, the test cases that need a crash are
    /// skipped.
    /// </summary>
    public virtual bool CanCrash => false;

    /// <summary>
    /// Simulates the worst process crash or power loss that the storage medium allows, in which any unsynced data may be lost. The current storage instance is
    /// not disposed of before this call, and is not used after it, except to dispose of it.
    /// </summary>
    public virtual void Crash() => throw new NotSupportedException("This fixture cannot simulate a crash. Override CanCrash and Crash to support it.");

    /// <summary>Releases the fixture's storage medium. Override this method to delete any files.</summary>
    public virtual void Dispose() => GC.SuppressFinalize(this);
}

/// <summary>Represents a conformance test case for one requirement of <see cref="ILogStorage"/>.</summary>
/// <param name="Name">The name of the case, which states the requirement.</param>
/// <param name="NeedsCrash">Whether the case simulates a crash. Skip such a case if <see cref="LogStorageFixture.CanCrash"/> is false.</param>
/// <param name="Run">
/// Runs the case, and throws <see cref="ConformanceException"/> if it fails. It disposes of every storage instance that it creates, but not of the fixture.
/// </param>
public sealed record LogStorageCase(string Name, bool NeedsCrash, Action<LogStorageFixture> Run)
{
    /// <summary>Returns the name of the test case.</summary>
    public override string ToString() => Name;
}
