using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using DEngine.Sqlite;
using SQLitePCL;

namespace DEngine.EntityFrameworkCore;

/// <summary>The ADO.NET connection that EF Core needs to create its commands and to describe the database in its logs.</summary>
internal sealed class ReplicatedDbConnection : DbConnection
{
    [SuppressMessage("Usage", "CA1816", Justification = "The base class has a finalizer, and this one holds nothing.")]
    public ReplicatedDbConnection(DatabaseSession session)
    {
        Session = session;
        GC.SuppressFinalize(this);
    }

    public DatabaseSession Session { get; }

    /// <summary>Gets or sets whether EF Core is creating a command. The application can reach this object in an interceptor, but cannot use it.</summary>
    public bool IsCreatingCommand { get; set; }

    [AllowNull]
    public override string ConnectionString
    {
        get => "";
        set => throw new InvalidOperationException(ReplicatedConnection.NoConnection);
    }

    public override string Database => Session.Client.Name;

    public override string DataSource => "DEngine";

    public override string ServerVersion => raw.sqlite3_libversion().utf8_to_string();

    public override ConnectionState State => ConnectionState.Open;

    public override void Open() => throw new InvalidOperationException(ReplicatedConnection.NoConnection);

    public override void Close()
    {
    }

    public override void ChangeDatabase(string databaseName) => throw new InvalidOperationException(ReplicatedConnection.NoConnection);

    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
        throw new InvalidOperationException(ReplicatedConnection.NoTransactions);

    protected override DbCommand CreateDbCommand() =>
        IsCreatingCommand ? new ReplicatedDbCommand(this) : throw new InvalidOperationException(ReplicatedConnection.NoConnection);
}
