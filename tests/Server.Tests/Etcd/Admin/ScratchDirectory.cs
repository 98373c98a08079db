namespace DEngine.Server.Tests.Etcd.Admin;

internal sealed class ScratchDirectory : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("dengine-etcd-").FullName;

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
