using DEngine.EntityFrameworkCore;
using DEngine.Protocol.Messages;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Provides extension methods that choose the read consistency of a context that <c>AddDEngineDbContext</c> has registered.</summary>
public static class DEngineDbContextExtensions
{
    private const string NotReplicated = "The context does not use a replicated database. Register it with AddDEngineDbContext.";

    /// <summary>Sets the consistency of the queries of all contexts that have these options. The default is linearizable.</summary>
    /// <param name="options">The builder that <c>AddDEngineDbContext</c> has passed to the application.</param>
    /// <param name="consistency">With <c>Consistency.Eventual</c>, a query needs no leader, and can miss recent saves, even those of its own context.</param>
    public static DbContextOptionsBuilder UseReadConsistency(this DbContextOptionsBuilder options, ReadConsistency consistency)
    {
        ArgumentNullException.ThrowIfNull(options);
        ReplicatedOptionsExtension current = options.Options.FindExtension<ReplicatedOptionsExtension>() ?? throw new InvalidOperationException(NotReplicated);
        new ReplicatedOptionsExtension(current.Client, Validate(consistency)).AddTo(options);
        return options;
    }

    /// <summary>Sets the consistency of one context's queries, until the context is disposed of or returned to its pool.</summary>
    /// <param name="database">The context's <see cref="DbContext.Database"/>.</param>
    /// <param name="consistency">With <c>Consistency.Eventual</c>, a query needs no leader, and can miss recent saves, even those of its own context.</param>
    public static void SetReadConsistency(this DatabaseFacade database, ReadConsistency consistency)
    {
        ArgumentNullException.ThrowIfNull(database);
        var connection = database.GetService<IDbContextTransactionManager>() as ReplicatedConnection ?? throw new InvalidOperationException(NotReplicated);
        connection.Session.Consistency = Validate(consistency);
    }

    private static ReadConsistency Validate(ReadConsistency consistency) =>
        Enum.IsDefined(consistency) ? consistency : throw new ArgumentOutOfRangeException(nameof(consistency), consistency, "There is no such consistency.");
}
