using System.Data.Common;
using DEngine;
using DEngine.EntityFrameworkCore;
using DEngine.Protocol.Messages;
using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace Microsoft.EntityFrameworkCore;

/// <summary>Provides extension methods that put a context on a replicated SQLite database, and choose its read consistency.</summary>
public static class DEngineDbContextExtensions
{
    private const string NotReplicated = "The context does not use a replicated database. Call UseDEngine on its options first.";

    /// <summary>
    /// Configures the context to use the replicated database that <c>AddDEngineDatabase</c> has registered, or the one that a connection string names. It
    /// replaces <c>UseSqlite</c>.
    /// </summary>
    /// <param name="options">The builder that <c>AddDbContext</c> or a similar method has passed to the application.</param>
    /// <param name="name">
    /// The name of the database, which several contexts can share. A program that has no node passes a connection string instead, such as
    /// <c>a:9081,b:9081,database=notes</c>. See docs/guides/remote-sql.md.
    /// </param>
    /// <param name="configureSqlite">Sets the options of EF Core's SQLite provider, which generates the SQL.</param>
    /// <exception cref="InvalidOperationException">The database is not registered, or the options have already chosen another one.</exception>
    /// <example>
    /// <code>
    /// using Microsoft.EntityFrameworkCore;
    ///
    /// var builder = Host.CreateApplicationBuilder(args);
    /// builder.Services.AddDEngine("n1.toml").AddDEngineDatabase("notes");
    /// builder.Services.AddDbContext&lt;NoteContext&gt;(options => options.UseDEngine("notes"));
    /// using var host = builder.Build();
    /// using var scope = host.Services.CreateScope();
    /// var db = scope.ServiceProvider.GetRequiredService&lt;NoteContext&gt;();
    /// await db.Database.EnsureCreatedAsync();
    /// db.Notes.Add(new Note { Text = "hello" });
    /// await db.SaveChangesAsync();
    ///
    /// sealed class Note
    /// {
    ///     public int Id { get; set; }
    ///     public required string Text { get; set; }
    /// }
    ///
    /// sealed class NoteContext(DbContextOptions&lt;NoteContext&gt; options) : DbContext(options)
    /// {
    ///     public DbSet&lt;Note&gt; Notes => Set&lt;Note&gt;();
    /// }
    /// </code>
    /// </example>
    public static DbContextOptionsBuilder UseDEngine(
        this DbContextOptionsBuilder options, string name, Action<SqliteDbContextOptionsBuilder>? configureSqlite = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(name);

        // Neither character is valid in a name.
        if (name.AsSpan().ContainsAny(':', '=')) return options.UseDEngine(DEngineDataSource.Shared(name), configureSqlite);
        IServiceProvider services = options.Options.FindExtension<CoreOptionsExtension>()?.ApplicationServiceProvider ?? throw new InvalidOperationException(
            $"UseDEngine cannot find the database \"{name}\", because these options do not belong to a service provider. Call it inside AddDbContext, or pass "
            + "the DbDataSource that AddDEngineDatabase registers instead of its name.");
        DEngineDataSource source = services.GetKeyedService<DatabaseClient>(name)?.For(services).Source ?? throw new InvalidOperationException(
            $"The replicated database \"{name}\" is not registered. Call AddDEngineDatabase(\"{name}\") on the services.");
        if (options.Options.ContextType != typeof(DbContext)) RegisteredContexts.Add(options.Options.ContextType, name);
        return options.UseDEngine(source, configureSqlite);
    }

    /// <summary>Configures the context to use a replicated database. Each context creates its own connection from the data source.</summary>
    /// <param name="options">The builder of the context's options.</param>
    /// <param name="dataSource">The <see cref="DEngineDataSource"/> that <c>AddDEngineDatabase</c> has registered, or a remote one.</param>
    /// <param name="configureSqlite">Sets the options of EF Core's SQLite provider, which generates the SQL.</param>
    /// <exception cref="InvalidOperationException">The options have already chosen another database.</exception>
    public static DbContextOptionsBuilder UseDEngine(
        this DbContextOptionsBuilder options, DbDataSource dataSource, Action<SqliteDbContextOptionsBuilder>? configureSqlite = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(dataSource);
        var source = dataSource as DEngineDataSource
            ?? throw new ArgumentException($"A {dataSource.GetType().Name} is not the data source of a replicated database.", nameof(dataSource));
        DatabaseChoice.ValidateEarlier(options.Options, source);

        // The warning says that a table rebuild can be left half done, but here it is atomic.
        options.UseSqlite(configureSqlite).ConfigureWarnings(static warnings => warnings.Ignore(RelationalEventId.NonTransactionalMigrationOperationWarning));
        new ReplicatedOptionsExtension(source, options.Options.FindExtension<ReplicatedOptionsExtension>()?.Consistency).AddTo(options);
        return options;
    }

    /// <summary>Configures the context to use an existing connection to a replicated database, for example to share a transaction.</summary>
    /// <param name="options">The builder of the context's options.</param>
    /// <param name="connection">A <see cref="DEngineConnection"/>, open or closed. The context does not dispose of it.</param>
    /// <param name="configureSqlite">Sets the options of EF Core's SQLite provider, which generates the SQL.</param>
    /// <exception cref="InvalidOperationException">The options have already chosen another database.</exception>
    public static DbContextOptionsBuilder UseDEngine(
        this DbContextOptionsBuilder options, DbConnection connection, Action<SqliteDbContextOptionsBuilder>? configureSqlite = null)
    {
        ArgumentNullException.ThrowIfNull(connection);
        return connection is DEngineConnection replicated
            ? options.UseDEngine(replicated.Source, configureSqlite).UseSqlite(connection)
            : throw new ArgumentException($"A {connection.GetType().Name} is not a connection to a replicated database.", nameof(connection));
    }

    /// <inheritdoc cref="UseDEngine(DbContextOptionsBuilder, string, Action{SqliteDbContextOptionsBuilder})" path="/summary|/param|/exception"/>
    /// <typeparam name="TContext">The type of the context.</typeparam>
    public static DbContextOptionsBuilder<TContext> UseDEngine<TContext>(
        this DbContextOptionsBuilder<TContext> options, string name, Action<SqliteDbContextOptionsBuilder>? configureSqlite = null)
        where TContext : DbContext => (DbContextOptionsBuilder<TContext>)((DbContextOptionsBuilder)options).UseDEngine(name, configureSqlite);

    /// <inheritdoc cref="UseDEngine(DbContextOptionsBuilder, DbDataSource, Action{SqliteDbContextOptionsBuilder})"/>
    /// <typeparam name="TContext">The type of the context.</typeparam>
    public static DbContextOptionsBuilder<TContext> UseDEngine<TContext>(
        this DbContextOptionsBuilder<TContext> options, DbDataSource dataSource, Action<SqliteDbContextOptionsBuilder>? configureSqlite = null)
        where TContext : DbContext => (DbContextOptionsBuilder<TContext>)((DbContextOptionsBuilder)options).UseDEngine(dataSource, configureSqlite);

    /// <inheritdoc cref="UseDEngine(DbContextOptionsBuilder, DbConnection, Action{SqliteDbContextOptionsBuilder})"/>
    /// <typeparam name="TContext">The type of the context.</typeparam>
    public static DbContextOptionsBuilder<TContext> UseDEngine<TContext>(
        this DbContextOptionsBuilder<TContext> options, DbConnection connection, Action<SqliteDbContextOptionsBuilder>? configureSqlite = null)
        where TContext : DbContext => (DbContextOptionsBuilder<TContext>)((DbContextOptionsBuilder)options).UseDEngine(connection, configureSqlite);

    /// <summary>Sets the consistency of the queries of all contexts that have these options. The default is linearizable.</summary>
    /// <param name="options">A builder on which <c>UseDEngine</c> has been called.</param>
    /// <param name="consistency">With <c>Consistency.Eventual</c>, a query needs no leader, and can miss recent saves, even those of its own context.</param>
    public static DbContextOptionsBuilder UseReadConsistency(this DbContextOptionsBuilder options, ReadConsistency consistency)
    {
        ArgumentNullException.ThrowIfNull(options);
        ReplicatedOptionsExtension current = options.Options.FindExtension<ReplicatedOptionsExtension>() ?? throw new InvalidOperationException(NotReplicated);
        new ReplicatedOptionsExtension(current.Source, Validate(consistency)).AddTo(options);
        return options;
    }

    /// <summary>Sets the consistency of the queries on one context's connection, until the context is disposed of or returned to its pool.</summary>
    /// <param name="database">The context's <see cref="DbContext.Database"/>.</param>
    /// <param name="consistency">With <c>Consistency.Eventual</c>, a query needs no leader, and can miss recent saves, even those of its own context.</param>
    public static void SetReadConsistency(this DatabaseFacade database, ReadConsistency consistency)
    {
        ArgumentNullException.ThrowIfNull(database);
        Validate(consistency);
        if (database.GetService<IDbContextOptions>().FindExtension<ReplicatedOptionsExtension>() is null) throw new InvalidOperationException(NotReplicated);

        // A test's own SQLite database has no replicas to choose from.
        (database.GetService<IRelationalConnection>() as DataSourceConnection)?.SetConsistency(consistency);
    }

    private static ReadConsistency Validate(ReadConsistency consistency) =>
        Enum.IsDefined(consistency) ? consistency : throw new ArgumentOutOfRangeException(nameof(consistency), consistency, "There is no such consistency.");
}
