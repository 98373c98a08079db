namespace DEngine.Protocol.Services;

/// <summary>What a command in the log is for.</summary>
internal enum CommandKind : byte
{
    /// <summary>A command without a name. It is for the key-value store, or for a node's only state machine.</summary>
    Store,

    /// <summary>One command for a named state machine, in the application's own format.</summary>
    Custom,

    /// <summary>A <see cref="ServiceCommand"/>.</summary>
    Service,

    /// <summary>A <see cref="CommandBatch"/>.</summary>
    Batch,

    /// <summary>A command that members send about state machines, such as an announcement. Its name is empty.</summary>
    Control,
}

/// <summary>A command together with its <see cref="CommandKind"/>. Checks take this value instead of looking at prefixes.</summary>
internal readonly ref struct ClassifiedCommand
{
    private ClassifiedCommand(CommandKind kind, ReadOnlySpan<byte> named)
    {
        Kind = kind;
        Named = named;
    }

    public CommandKind Kind { get; }

    /// <summary>The state machine's prefix, followed by the <see cref="Body"/>. For the store, it is the whole command.</summary>
    public ReadOnlySpan<byte> Named { get; }

    /// <summary>The bytes after the state machine's prefix. A command for the store has no prefix.</summary>
    public ReadOnlySpan<byte> Body => Kind == CommandKind.Store ? Named : NamePrefix.After(Named);

    /// <summary>The name of the state machine, or an empty string if the command is for the store or is a control command.</summary>
    public string Name => Kind == CommandKind.Store ? "" : NamePrefix.NameIn(Named);

    /// <summary>
    /// Whether the command is encoded as a service's entry, which requires feature level 0.4. Batches use that encoding too, so that earlier releases halt on
    /// them instead of misreading them.
    /// </summary>
    public bool HasServiceEncoding => Kind is CommandKind.Service or CommandKind.Batch;

    /// <summary>Whether it is a service's entry that a node sends for itself, such as a timer or a handler's progress, and not a call.</summary>
    public bool IsServiceBookkeeping => Kind == CommandKind.Service && !ServiceCommand.IsCall(Body);

    /// <summary>The number of commands to apply. A malformed batch counts as one until the leader rejects it.</summary>
    public int Count => Kind == CommandKind.Batch ? Math.Max(1, CommandBatch.CountIn(Body)) : 1;

    /// <summary>Classifies a command. Any bytes are valid.</summary>
    /// <param name="command">The command without its session header. It may begin with its caller's mark.</param>
    public static ClassifiedCommand Of(ReadOnlySpan<byte> command)
    {
        if (ServiceCommand.TryFind(command, out ReadOnlySpan<byte> named))
            return new(CommandBatch.IsIn(NamePrefix.After(named)) ? CommandKind.Batch : CommandKind.Service, named);
        if (!NamePrefix.IsIn(command)) return new(CommandKind.Store, command);
        return new(NamePrefix.IsEmptyIn(command) ? CommandKind.Control : CommandKind.Custom, command);
    }

    /// <summary>Recreates a value from its <see cref="Kind"/> and <see cref="Named"/>, which a type that cannot hold a span has stored.</summary>
    public static ClassifiedCommand Restore(CommandKind kind, ReadOnlySpan<byte> named) => new(kind, named);

    /// <summary>Parses a service's entry. Returns null if the command is of another kind, or is malformed.</summary>
    public ServiceCommand? ReadServiceCommand() => Kind == CommandKind.Service ? ServiceCommand.TryRead(Body.ToArray()) : null;
}
