using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Rejects an instance of a registered context type that was constructed without options, because its <c>OnConfiguring</c> would silently choose a local file.
/// Such an instance knows nothing of the container or of this package, so only EF Core's process-wide diagnostic events reveal it. Thread-safe.
/// </summary>
internal sealed class RegisteredContexts : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    private static readonly RegisteredContexts Instance = new();

    private readonly ConcurrentDictionary<Type, string> _databases = new();

    private RegisteredContexts() => DiagnosticListener.AllListeners.Subscribe(this);

    public static void Add(Type context, string name) => Instance._databases[context] = name;

    /// <summary>Adds a context type while it is being registered, and rejects it immediately if it cannot receive options.</summary>
    public static void AddValidated(Type context, string name)
    {
        Add(context, name);
        bool takesOptions = context.GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Any(static constructor => constructor.GetParameters().Any(static parameter => parameter.ParameterType.IsAssignableTo(typeof(DbContextOptions))));
        if (!takesOptions)
        {
            throw new InvalidOperationException(
                $"{context.Name} cannot use the replicated database \"{name}\", because none of its constructors takes options. Add a parameter of the type "
                + $"DbContextOptions<{context.Name}>, pass it to the base constructor, and remove UseSqlite from OnConfiguring.");
        }
    }

    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == DbLoggerCategory.Name) value.Subscribe(this, static name => name == CoreEventId.ContextInitialized.Name);
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        // DbContext's parameterless constructor creates options for the type DbContext. An application that passes options for its own type has chosen their
        // database on purpose, such as an exported file. The EF Core tools need only the model.
        if (value.Value is not ContextInitializedEventData { Context: var context, ContextOptions: var options } || options.ContextType != typeof(DbContext)
            || !_databases.TryGetValue(context.GetType(), out string? name) || options.FindExtension<ReplicatedOptionsExtension>() is not null
            || EF.IsDesignTime)
        {
            return;
        }

        // EF Core raises the event only once, so the instance would work on the next attempt.
        context.Dispose();
        string type = context.GetType().Name;
        throw new InvalidOperationException(
            $"{type} is registered for the replicated database \"{name}\", but this instance was constructed without DbContextOptions<{type}>, so it would "
            + "use a database that is not replicated. Get the context from the container or from an IDbContextFactory, and pass its options to the base "
            + $"constructor. To open a file on purpose, pass the options of a DbContextOptionsBuilder<{type}>.");
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }
}
