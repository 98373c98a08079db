using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// A virtual file system (VFS) that applies <see cref="TemporaryFiles"/> to one connection, and is otherwise SQLite's own. SQLite's setting for the temporary
/// directory would affect every connection in the process. See https://www.sqlite.org/vfs.html for the structures.
/// </summary>
/// <remarks>An instance is reused and never freed, because SQLite keeps a closed connection until its last statement has been finalized.</remarks>
internal sealed unsafe partial class TemporaryFileVfs
{
    /// <summary>The free space is checked whenever a file has grown by this much, so a small command is never rejected.</summary>
    private const long BytesBetweenChecks = 256 << 10;

    /// <summary>SQLite looks for the parameters of a file before and after its name, and stops at this many zeros.</summary>
    private const int NamePadding = 4;

    private const int NameBytes = 1024;

    private static readonly ConcurrentStack<TemporaryFileVfs> Unused = new();
    private static readonly Lazy<nint> Original = new(FindOriginal);

    private volatile TemporaryFiles? _files;

    private TemporaryFileVfs()
    {
        var vfs = (ExtendedVfs*)NativeMemory.AllocZeroed((nuint)sizeof(ExtendedVfs));
        Name = $"dengine-{(nint)vfs:x}";
        vfs->Owner = new GCHandle<TemporaryFileVfs>(this);
        vfs->Base = *(NativeVfs*)Original.Value;
        vfs->Base.Version = 3;
        vfs->Base.FileBytes = ExtensionOffset + sizeof(FileExtension);
        vfs->Base.Name = Marshal.StringToCoTaskMemUTF8(Name);
        vfs->Base.Open = &Open;

        // This fails only if SQLite cannot be initialized, and opening the connection then fails too.
        _ = Register(vfs, makeDefault: 0);
    }

    /// <summary>Gets whether the application has kept the bundled library and its default VFS. Call it after a connection has been created.</summary>
    public static bool IsSupported => Original.Value != 0;

    public string Name { get; }

    private static int ExtensionOffset => (((NativeVfs*)Original.Value)->FileBytes + 7) & ~7;

    /// <returns>Null unless <see cref="IsSupported"/>.</returns>
    public static TemporaryFileVfs? TryRent(TemporaryFiles files)
    {
        if (!IsSupported) return null;
        TemporaryFileVfs vfs = Unused.TryPop(out TemporaryFileVfs? unused) ? unused : new();
        vfs._files = files;
        return vfs;
    }

    /// <summary>Call it once, when the connection has been closed.</summary>
    public void Return()
    {
        _files = null;
        Unused.Push(this);
    }

    /// <summary>The functions of SQLite's own file systems work on a copy of their structure, which those of another one may not.</summary>
    private static nint FindOriginal()
    {
        NativeVfs* vfs = SqliteLibrary.IsBundled ? Find(name: null) : null;
        return vfs is not null && vfs->Version >= 3 && Marshal.PtrToStringUTF8(vfs->Name) is "unix" or "win32" ? (nint)vfs : 0;
    }

    /// <summary>SQLite passes no name for a temporary file, and asks in the flags that it be deleted when it is closed.</summary>
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Open(NativeVfs* vfs, byte* name, FileMethods** file, int flags, int* resultFlags)
    {
        var original = (NativeVfs*)Original.Value;
        return name is not null ? original->Open(original, name, file, flags, resultFlags)
            : (flags & raw.SQLITE_OPEN_SUBJOURNAL) != 0 ? BufferedJournal.Open(vfs, file, flags)
            : OpenTemporary(vfs, file, flags, resultFlags);
    }

    /// <returns>SQLite's result code.</returns>
    public static int OpenTemporary(NativeVfs* vfs, FileMethods** file, int flags, int* resultFlags)
    {
        var original = (NativeVfs*)Original.Value;
        GCHandle<TemporaryFileVfs> owner = ((ExtendedVfs*)vfs)->Owner;
        if (owner.Target._files is not { } files) return original->Open(original, null, file, flags, resultFlags);

        var extension = (FileExtension*)((byte*)file + ExtensionOffset);
        *extension = new FileExtension { Owner = owner };
        byte* name = extension->Name + NamePadding;
        files.IsOnDataVolume = TryWritePath(files, new Span<byte>(name, NameBytes - (2 * NamePadding)))
            && original->Open(original, name, file, flags, resultFlags) == raw.SQLITE_OK;

        // A query can outlive its database's directory.
        if (!files.IsOnDataVolume) return original->Open(original, null, file, flags, resultFlags);

        // With later versions of the methods, SQLite would also allocate space without writing to it.
        extension->Original = *file;
        extension->Methods = **file;
        extension->Methods.Version = 1;
        extension->Methods.Write = &Write;
        *file = &extension->Methods;
        return raw.SQLITE_OK;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(FileMethods** file, byte* bytes, int count, long offset)
    {
        var extension = (FileExtension*)*file;
        if (offset + count - extension->CheckedBytes >= BytesBetweenChecks)
        {
            if (!HasSpace(extension->Owner.Target._files)) return raw.SQLITE_FULL;
            extension->CheckedBytes = offset + count;
        }

        return extension->Original->Write(file, bytes, count, offset);
    }

    [SuppressMessage("Design", "CA1031", Justification = "An exception must not unwind through SQLite, which then chooses the path itself.")]
    private static bool TryWritePath(TemporaryFiles files, Span<byte> destination)
    {
        try
        {
            return files.ChoosePath() is { } path && Encoding.UTF8.TryGetBytes(path, destination, out _);
        }
        catch (Exception)
        {
            return false;
        }
    }

    [SuppressMessage("Design", "CA1031", Justification = "An exception must not unwind through SQLite. The write itself reports a full disk.")]
    private static bool HasSpace(TemporaryFiles? files)
    {
        try
        {
            return files?.HasSpace() != false;
        }
        catch (Exception)
        {
            return true;
        }
    }

    [LibraryImport(SqliteLibrary.BundledName, EntryPoint = "sqlite3_vfs_find")]
    [UnmanagedCallConv(CallConvs = [typeof(CallConvCdecl)])]
    private static partial NativeVfs* Find(byte* name);

    [LibraryImport(SqliteLibrary.BundledName, EntryPoint = "sqlite3_vfs_register")]
    [UnmanagedCallConv(CallConvs = [typeof(CallConvCdecl)])]
    private static partial int Register(ExtendedVfs* vfs, int makeDefault);

    /// <summary>Version 3 of sqlite3_vfs.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal struct NativeVfs
    {
        public int Version, FileBytes, MaxPathBytes;
        public nint Next, Name, AppData;
        public delegate* unmanaged[Cdecl]<NativeVfs*, byte*, FileMethods**, int, int*, int> Open;
        public InlineArray15<nint> OtherFunctions;
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct ExtendedVfs
    {
        public NativeVfs Base;
        public GCHandle<TemporaryFileVfs> Owner;
    }

    /// <summary>Version 1 of sqlite3_io_methods. An open file begins with a pointer to them.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal struct FileMethods
    {
        public int Version;
        public delegate* unmanaged[Cdecl]<FileMethods**, int> Close;
        public delegate* unmanaged[Cdecl]<FileMethods**, byte*, int, long, int> Read, Write;
        public InlineArray9<nint> OtherFunctions;
    }

    /// <summary>Follows SQLite's own data of a temporary file, in memory that SQLite frees after it has closed the file.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct FileExtension
    {
        public FileMethods Methods;
        public FileMethods* Original;
        public GCHandle<TemporaryFileVfs> Owner;
        public long CheckedBytes;
        public fixed byte Name[NameBytes];
    }
}
