using DEngine.Core.Persistence;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Wal;
using DEngine.Testing;

namespace DEngine.PlatformCheck;

/// <summary>The conformance suite for both logs, on this platform's files.</summary>
internal static class StorageCheck
{
    public static int Run() => LogStorageConformance.RunAll(() => new OnFiles(disk => new WriteAheadLog(disk)))
        + LogStorageConformance.RunAll(() => new OnFiles(disk => new FasterLogStorage(disk, new FasterLogOptions())));

    /// <summary>A simulated crash releases the directory's lock, as a process exit does.</summary>
    private sealed class OnFiles(Func<IDisk, ILogStorage> create) : LogStorageFixture
    {
        private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-platform-");
        private RealDisk? _disk;

        public override bool CanCrash => true;

        public override ILogStorage Create() => create(_disk ??= new RealDisk(_directory.FullName));

        public override void Crash()
        {
            _disk?.Dispose();
            _disk = null;
        }

        public override void Dispose()
        {
            Crash();
            _directory.Delete(recursive: true);
            base.Dispose();
        }
    }
}
