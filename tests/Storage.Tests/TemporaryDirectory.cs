namespace DEngine.Storage.Tests;

/// <summary>A temporary directory that is deleted when it is disposed.</summary>
internal sealed class TemporaryDirectory : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("dengine-storage-").FullName;

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
