using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using SQLitePCL;
using static DEngine.Sqlite.TemporaryFileVfs;

namespace DEngine.Sqlite;

/// <summary>
/// A statement journal whose first megabytes are in memory, and whose rest is in a temporary file. The journal holds the pages that a rollback to a savepoint
/// would restore. SQLite itself moves it to a file at 64 KiB, which a save of a few rows exceeds, and then makes two system calls for each page of each
/// statement.
/// </summary>
/// <remarks>It is the sqlite3_file of the journal, in memory that SQLite has allocated. SQLite only writes, reads and closes such a file.</remarks>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct BufferedJournal
{
    private const int HeadBytes = 4 << 20;

    private static readonly FileMethods* Methods = CreateMethods();

    private FileMethods* _methods;
    private NativeVfs* _vfs;
    private int _flags;
    private byte* _head;

    /// <summary>The file with the bytes after the head, or null until there are any.</summary>
    private FileMethods** _tail;

    /// <returns>SQLite's result code.</returns>
    public static int Open(NativeVfs* vfs, FileMethods** file, int flags)
    {
        byte* head = (byte*)TryAllocate(HeadBytes);
        *(BufferedJournal*)file = new() { _methods = head is null ? null : Methods, _vfs = vfs, _flags = flags, _head = head };
        return head is null ? raw.SQLITE_NOMEM : raw.SQLITE_OK;
    }

    private static FileMethods* CreateMethods()
    {
        var methods = (FileMethods*)NativeMemory.Alloc((nuint)sizeof(FileMethods));
        *methods = new FileMethods { Version = 1, Close = &Close, Read = &Read, Write = &Write };
        ((Span<nint>)methods->OtherFunctions).Fill((nint)(delegate* unmanaged[Cdecl]<int>)&Fail);
        return methods;
    }

    /// <summary>An exception must not unwind through SQLite.</summary>
    private static void* TryAllocate(int bytes)
    {
        try
        {
            return NativeMemory.Alloc((nuint)bytes);
        }
        catch (OutOfMemoryException)
        {
            return null;
        }
    }

    private static int CountInHead(int count, long offset) => (int)Math.Clamp(HeadBytes - offset, 0, count);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(FileMethods** file, byte* bytes, int count, long offset)
    {
        var journal = (BufferedJournal*)file;
        int buffered = CountInHead(count, offset);
        NativeMemory.Copy(bytes, journal->_head + offset, (nuint)buffered);
        if (buffered == count) return raw.SQLITE_OK;
        if (journal->_tail is null && journal->OpenTail() is not raw.SQLITE_OK and var failure) return failure;
        return (*journal->_tail)->Write(journal->_tail, bytes + buffered, count - buffered, offset + buffered - HeadBytes);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Read(FileMethods** file, byte* bytes, int count, long offset)
    {
        var journal = (BufferedJournal*)file;
        int buffered = CountInHead(count, offset);
        NativeMemory.Copy(journal->_head + offset, bytes, (nuint)buffered);
        return buffered == count ? raw.SQLITE_OK
            : journal->_tail is null ? raw.SQLITE_IOERR
            : (*journal->_tail)->Read(journal->_tail, bytes + buffered, count - buffered, offset + buffered - HeadBytes);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Close(FileMethods** file)
    {
        var journal = (BufferedJournal*)file;
        NativeMemory.Free(journal->_head);
        return journal->CloseTail();
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Fail() => raw.SQLITE_IOERR;

    private int OpenTail()
    {
        _tail = (FileMethods**)TryAllocate(_vfs->FileBytes);
        if (_tail is null) return raw.SQLITE_NOMEM;
        NativeMemory.Clear(_tail, (nuint)_vfs->FileBytes);
        int result = OpenTemporary(_vfs, _tail, _flags, resultFlags: null);
        if (result != raw.SQLITE_OK) _ = CloseTail();
        return result;
    }

    private int CloseTail()
    {
        int result = _tail is null || *_tail is null ? raw.SQLITE_OK : (*_tail)->Close(_tail);
        NativeMemory.Free(_tail);
        _tail = null;
        return result;
    }
}
