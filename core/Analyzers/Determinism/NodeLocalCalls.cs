using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace DEngine.Analyzers.Determinism;

/// <summary>Finds the .NET and DEngine calls whose results are specific to one node: clocks, random number sources, I/O and the environment.</summary>
internal static class NodeLocalCalls
{
    /// <summary>
    /// The hazards, keyed by the full name of a member, or of a type (which includes its subclasses). A member's entry overrides its type's entry, and a null
    /// entry allows the member.
    /// </summary>
    private static readonly Dictionary<string, Hazard?> Hazards = new (Hazard? Hazard, string Prefix, string Names)[]
    {
        (Hazard.Clock, "System", "DateTime.Now DateTime.UtcNow DateTime.Today DateTimeOffset.Now DateTimeOffset.UtcNow TimeProvider Diagnostics.Stopwatch"),
        (Hazard.Clock, "System.Environment", "TickCount TickCount64"),
        (Hazard.Waiting, "System", "Threading.Tasks.Task.Delay Threading.Thread.Sleep Threading.Timer Threading.PeriodicTimer Timers.Timer"),
        (Hazard.RandomNumber, "System", "Random.Shared Security.Cryptography.RandomNumberGenerator Linq.Enumerable.Shuffle"),
        (Hazard.RandomId, "System", "Guid.NewGuid Guid.CreateVersion7 IO.Path.GetRandomFileName"),
        (Hazard.TimeZone, "System", "TimeZoneInfo.Local DateTime.ToLocalTime DateTimeOffset.ToLocalTime DateTimeOffset.LocalDateTime"),
        (Hazard.Environment, "System", "Environment AppContext GC Diagnostics.Process Runtime.InteropServices.RuntimeInformation"),
        (Hazard.Environment, "System", "Threading.Thread.ManagedThreadId IO.Path.GetTempPath Net.Dns.GetHostName"),
        (Hazard.Environment, "Microsoft.Extensions.Configuration", "IConfiguration IConfigurationSection ConfigurationBinder"),
        (Hazard.Environment, "Microsoft.Extensions.Options", "IOptionsMonitor IOptionsSnapshot"),
        (Hazard.InputOutput, "System.IO", "File Directory FileSystemInfo FileStream DriveInfo RandomAccess Path.Exists Path.GetTempFileName"),
        (Hazard.InputOutput, "System.Net", "Dns Http.HttpMessageInvoker Http.Json.HttpClientJsonExtensions Mail.SmtpClient"),
        (Hazard.InputOutput, "System.Net.Sockets", "Socket TcpClient UdpClient NetworkStream"),
        (Hazard.InputOutput, "System", "Console.Read Console.ReadLine Console.ReadKey Console.In Diagnostics.Process.Start"),
        (Hazard.InputOutput, "System.Data", "IDbConnection IDbCommand Common.DbConnection Common.DbCommand"),
        (Hazard.InputOutput, "Microsoft.EntityFrameworkCore", "DbContext DbSet"),
        (Hazard.InputOutput, "DEngine", "DEngineClient IKeyValueClient EmbeddedEngine IReplicated IServiceClient"),
        (Hazard.PublishedState, "DEngine", "ReplicatedService.State Core.StateMachine.JsonStateMachine.State"),
        (null, "System", "Environment.NewLine Environment.FailFast GC.KeepAlive GC.SuppressFinalize GC.Collect GC.AllocateArray GC.AllocateUninitializedArray"),
    }.SelectMany(static row => row.Names.Split(' '), static (row, name) => (Name: $"{row.Prefix}.{name}", row.Hazard))
        .ToDictionary(static row => row.Name, static row => row.Hazard);

    public static Finding? Check(IOperation operation, Compilation compilation)
    {
        if (operation.Member() is not { ContainingType: { } type } member || member.IsInSource(compilation)) return null;
        return HazardOf(operation, member, type) is { } hazard ? Finding.Of(hazard, member.ShortName()) : null;
    }

    private static Hazard? HazardOf(IOperation operation, ISymbol member, INamedTypeSymbol type)
    {
        if (operation is IObjectCreationOperation { Arguments: var arguments })
        {
            if (type.IsNamed("System.Random")) return arguments.IsEmpty ? Hazard.RandomNumber : null;
            if (Hazards.TryGetValue(type.FullName(), out Hazard? ofTimer) && ofTimer == Hazard.Waiting) return ofTimer;
            bool takesPath = arguments.FirstOrDefault()?.Parameter?.Name == "path";
            return takesPath && type.IsIn("System.IO") ? Hazard.InputOutput : null;
        }

        if (Hazards.TryGetValue(member.FullName(), out Hazard? hazard)) return hazard;
        IEnumerable<INamedTypeSymbol> owners = type.AndBases();
        if (member is IMethodSymbol { IsExtensionMethod: true }) owners = owners.Concat(operation.Receiver()?.Type.AndBases() ?? []);
        return owners.Select(static owner => Hazards.TryGetValue(owner.FullName(), out Hazard? ofType) ? ofType : null)
            .FirstOrDefault(static found => found is not null);
    }
}
