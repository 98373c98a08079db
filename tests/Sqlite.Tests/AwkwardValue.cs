namespace DEngine.Sqlite.Tests;

/// <summary>A command that carries a value. The reply is the handler's description of that value.</summary>
[MessageName("Carry")]
internal sealed record Carry<T>(T Value) : ICommand<string>;

/// <summary>A command whose reply is a value.</summary>
[MessageName("Fetch")]
internal sealed record Fetch<T> : ICommand<T>;

/// <summary>A row of <see cref="AwkwardTypes"/>.</summary>
/// <param name="Fate">The expected outcome.</param>
/// <param name="Member">The end of the path that a rejection names.</param>
internal abstract record AwkwardValue(Fate Fate, string Member)
{
    /// <summary>Gets the description of the original value.</summary>
    public abstract string Original { get; }

    /// <summary>Creates a database whose handlers each insert a row into the table "handled".</summary>
    public abstract ReplicatedDatabase CreateDatabase();

    /// <summary>Sends the value in a command or fetches it in a reply, and describes what has arrived.</summary>
    public abstract string ThroughDatabase(Replica replica, bool isReply);

    /// <inheritdoc cref="ThroughDatabase"/>
    public abstract string ThroughService(bool isReply);
}

internal sealed record AwkwardValue<T>(Fate Fate, string Member, Func<T> Create, Func<T, string> Describe) : AwkwardValue(Fate, Member)
{
    public override string Original => Describe(Create());

    public override ReplicatedDatabase CreateDatabase() => new Database(this);

    public override string ThroughDatabase(Replica replica, bool isReply) =>
        isReply ? Describe(replica.Send(new Fetch<T>())) : replica.Send(new Carry<T>(Create()));

    public override string ThroughService(bool isReply)
    {
        ServiceTest<int> test = ServiceTest.Of(new Service(this));
        return isReply ? Describe(test.Send(new Fetch<T>())) : test.Send(new Carry<T>(Create()));
    }

    private sealed class Database : AnySql
    {
        public Database(AwkwardValue<T> row)
            : base("CREATE TABLE handled (n)")
        {
            AddCommand<Carry<T>, string>((db, carry, context) => Handle(db, row.Describe(carry.Value)));
            AddCommand<Fetch<T>, T>((db, fetch, context) => Handle(db, row.Create()));
        }

        private static TReply Handle<TReply>(DatabaseWriter db, TReply reply)
        {
            db.Execute("INSERT INTO handled VALUES (1)");
            return reply;
        }
    }

    private sealed class Service : ReplicatedService<int>
    {
        public Service(AwkwardValue<T> row)
            : base(0)
        {
            AddCommand<Carry<T>, string>((state, carry, context) => (state, row.Describe(carry.Value)));
            AddCommand<Fetch<T>, T>((state, fetch, context) => (state, row.Create()));
        }
    }
}
