using DEngine.Tidy.Assemblies;

namespace DEngine.Tidy;

/// <summary>
/// Code that must behave identically in production and in the simulator has no clock, thread, file, socket, Task or randomness of its own. The
/// analyzers check this at compile time, and these tests check the compiled assemblies.
/// </summary>
public sealed class PurityTests
{
    /// <summary>Namespaces and types that introduce time, concurrency, I/O or randomness. A trailing dot matches the entire namespace.</summary>
    private static readonly string[] Impure =
    [
        "System.DateTime", "System.DateTimeOffset", "System.TimeProvider", "System.TimeZoneInfo", "System.Diagnostics.",
        "System.Threading.", "System.Timers.", "System.Runtime.CompilerServices.Async", "System.IAsyncDisposable",
        "System.Collections.Concurrent.", "System.IO.", "System.Net.", "System.Console", "System.Environment", "Microsoft.Win32.",
        "System.Runtime.InteropServices.Marshal", "System.Random", "System.Security.Cryptography.", "System.HashCode",
        "System.AppContext", "System.AppDomain", "System.GC",
    ];

    /// <summary>Namespaces and types that match the impure list but are pure.</summary>
    private static readonly string[] Pure =
    [
        "System.Diagnostics.CodeAnalysis.", "System.Diagnostics.Debugg",
        "System.Diagnostics.UnreachableException", "System.Diagnostics.StackTraceHiddenAttribute",
        "System.IO.Hashing.", "System.IO.Stream", "System.IO.MemoryStream", "System.IO.TextReader",
        "System.IO.TextWriter", "System.IO.StringReader", "System.IO.StringWriter",
        "System.IO.IOException", "System.IO.EndOfStreamException", "System.IO.InvalidDataException", "System.IO.FileNotFoundException", "System.IO.SeekOrigin",
        "System.IO.FileLoadException", "System.IO.BinaryReader", "System.IO.BinaryWriter",
    ];

    /// <summary>Members that differ from run to run on types that are otherwise pure.</summary>
    private static readonly string[] ImpureMembers =
        ["System.String.GetHashCode", "System.Object.GetHashCode", "System.Guid.NewGuid", "System.Guid.CreateVersion7"];

    private const string OfSuites = "the suites, which run cases in parallel; not the simulated disk";

    private const string OfJson = "values in an application's JSON state; no clock is read";

    private const string OfJsonThreads = "caches and warnings of JsonStateMachine, which encodes commands and writes snapshots on other threads";

    private const string OfPasswords = "PasswordHash: a function of the password and of a salt that it is given";

    private const string OfPages = "callers' threads read pages and fill the cache, while the snapshot thread moves and deletes them";

    private const string OfMerges = "the archive's merged files: a function from bytes to bytes";

    private const string OfTestFolder = "TestFolder: the directories that the suite gives to a durable state machine";

    private const string OfRealDisk = "only RealDisk; SourceTests lists the source files that may do this";

    [Fact]
    public void Protocol_is_pure() => MustBePure(
        "DEngine.Protocol",
        new Excepted("System.GC", "allocates uninitialized memory; it neither forces a collection nor queries the GC"),
        new Excepted("System.DateTimeOffset", "the date of an entry, which comes from the log"),
        new Excepted("System.Security.Cryptography.CryptographicOperations", OfPasswords),
        new Excepted("System.Security.Cryptography.HashAlgorithmName", OfPasswords),
        new Excepted("System.Security.Cryptography.Rfc2898DeriveBytes", OfPasswords));

    [Fact]
    public void Core_is_pure() => MustBePure(
        "DEngine.Core",
        new Excepted("System.Threading.Volatile", "PublishedRoot passes a state from the single writer to the readers; see PublishedRootCell"),
        new Excepted("System.Threading.Interlocked", "PublishedRoot: the memory fences that let a reader hold a state"),
        new Excepted("System.DateTime", OfJson),
        new Excepted("System.DateTimeOffset", $"{OfJson}; and the date of an entry, which comes from the log"),
        new Excepted("System.TimeZoneInfo", "JsonFormat: states that may hold a local time are compared only between nodes in the same time zone"),
        new Excepted("System.Collections.Concurrent.ConcurrentDictionary`2", OfJsonThreads),
        new Excepted("System.Collections.Concurrent.ConcurrentQueue`1", OfJsonThreads));

    [Fact]
    public void Storage_is_pure_except_for_the_real_disk() => MustBePure(
        "DEngine.Storage",
        new Excepted("System.DateTimeOffset", "RawNodeOptions: the host supplies its wall clock; and the dates in an archive, which come from the log"),
        new Excepted("System.IO.Compression.BrotliDecoder", OfMerges),
        new Excepted("System.IO.Compression.BrotliEncoder", OfMerges),
        new Excepted("System.IO.Directory", OfRealDisk),
        new Excepted("System.IO.DirectoryInfo", OfRealDisk),
        new Excepted("System.IO.DirectoryNotFoundException", OfRealDisk),
        new Excepted("System.IO.DriveInfo", OfRealDisk),
        new Excepted("System.IO.File", OfRealDisk),
        new Excepted("System.IO.FileAccess", OfRealDisk),
        new Excepted("System.IO.FileInfo", OfRealDisk),
        new Excepted("System.IO.FileSystemInfo", OfRealDisk),
        new Excepted("System.Collections.Concurrent.ConcurrentDictionary`2", "OpenFiles: the log and snapshot threads share one RealDisk; also pages"),
        new Excepted("System.Collections.Concurrent.ConcurrentQueue`1", OfPages),
        new Excepted("System.Threading.Interlocked", OfPages),
        new Excepted("System.Threading.Volatile", OfPages),
        new Excepted("System.IO.FileMode", OfRealDisk),
        new Excepted("System.IO.FileOptions", OfRealDisk),
        new Excepted("System.IO.FileShare", OfRealDisk),
        new Excepted("System.IO.Path", OfRealDisk),
        new Excepted("System.IO.RandomAccess", OfRealDisk),
        new Excepted("System.IO.UnixFileMode", OfRealDisk),
        new Excepted("System.Environment", "DirectoryLock: the process and the machine that hold a directory's lock"),
        new Excepted("System.Runtime.InteropServices.Marshal", "UnixSync: the error of a call into the C library"),
        new Excepted("Microsoft.Win32.SafeHandles.SafeFileHandle", OfRealDisk));

    [Fact]
    public void Simulation_is_pure() => MustBePure(
        "DEngine.Simulation",
        new Excepted("System.DateTime", OfJson),
        new Excepted("System.DateTimeOffset", $"{OfJson}; and a time in an archive, which comes from the log"));

    [Fact]
    public void Testing_is_pure_except_for_its_suites() => MustBePure(
        "DEngine.Testing",
        new Excepted("System.GC", OfSuites),
        new Excepted("System.IO.Directory", OfTestFolder),
        new Excepted("System.IO.DirectoryInfo", OfTestFolder),
        new Excepted("System.IO.File", OfTestFolder),
        new Excepted("System.IO.FileAccess", OfTestFolder),
        new Excepted("System.IO.FileMode", OfTestFolder),
        new Excepted("System.IO.FileShare", OfTestFolder),
        new Excepted("System.IO.FileStream", OfTestFolder),
        new Excepted("System.IO.FileSystemInfo", OfTestFolder),
        new Excepted("System.IO.Path", OfTestFolder),
        new Excepted("System.IO.SearchOption", OfTestFolder),
        new Excepted("System.Threading.Interlocked", OfSuites),
        new Excepted("System.Threading.Tasks.Parallel", OfSuites),
        new Excepted("System.Threading.Tasks.ParallelLoopResult", OfSuites),
        new Excepted("System.Threading.Tasks.ParallelOptions", OfSuites),
        new Excepted("System.Threading.Thread", OfSuites),
        new Excepted("System.Threading.ThreadStart", OfSuites));

    private static void MustBePure(string assembly, params ReadOnlySpan<Excepted> exceptions)
    {
        CompiledAssembly read = CompiledAssembly.Read(assembly);
        IEnumerable<Finding> types =
            from type in read.Types
            where Impure.Any(name => Covers(name, type)) && !Pure.Any(name => Covers(name, type))
            where type != "System.Environment" || read.Members.Any(IsImpureEnvironmentMember)
            select new Finding(type, $"is referred to by {assembly}");
        IEnumerable<Finding> members =
            from member in read.Members
            where ImpureMembers.Contains(member)
            select new Finding(member, $"is called by {assembly}");
        Findings.MustBeExcepted(
            types.Concat(members), "The same inputs must give the same outputs, in production and in the simulator.", exceptions);
    }

    /// <summary>Compiler-generated iterators read the thread ID only so that they can be reused on the same thread. It affects no result.</summary>
    private static bool IsImpureEnvironmentMember(string member) =>
        member.StartsWith("System.Environment.", StringComparison.Ordinal)
        && member is not ("System.Environment.get_CurrentManagedThreadId" or "System.Environment.get_NewLine");

    private static bool Covers(string name, string type) =>
        name.EndsWith('.') || name is "System.Runtime.CompilerServices.Async" or "System.Diagnostics.Debugg"
            ? type.StartsWith(name, StringComparison.Ordinal)
            : type == name || type.StartsWith(name + ".", StringComparison.Ordinal);
}
