using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Keeps EF Core from omitting an update. A new owned entity can share an existing row, and have a foreign key with a default that references a new row. While
/// that key is temporary, EF Core leaves it to the database, and skips the row if nothing else has changed, so no <see cref="RowChange"/> could correct it.
/// </summary>
internal sealed class SharedRowDatabase(DatabaseDependencies dependencies, RelationalDatabaseDependencies relationalDependencies)
    : RelationalDatabase(dependencies, relationalDependencies)
{
    public override int SaveChanges(IList<IUpdateEntry> entries)
    {
        MarkForeignKeysAsAssignedAsync(entries, blocks: true, CancellationToken.None).GetAwaiter().GetResult();
        return base.SaveChanges(entries);
    }

    public override async Task<int> SaveChangesAsync(IList<IUpdateEntry> entries, CancellationToken cancellationToken = default)
    {
        await MarkForeignKeysAsAssignedAsync(entries, blocks: false, cancellationToken).ConfigureAwait(false);
        return await base.SaveChangesAsync(entries, cancellationToken).ConfigureAwait(false);
    }

    private async Task MarkForeignKeysAsAssignedAsync(IList<IUpdateEntry> entries, bool blocks, CancellationToken cancellationToken)
    {
        if (RelationalDependencies.BatchExecutor is not ReplicatedBatchExecutor executor) return;
        if (!await executor.SendsOneEntryAsync(blocks, cancellationToken).ConfigureAwait(false)) return;
        foreach (IUpdateEntry entry in entries)
        {
            // An entity can share a row only if its primary key references the owner.
            if (entry.EntityState != EntityState.Added || entry.EntityType.FindPrimaryKey()?.Properties[0].IsForeignKey() != true) continue;
            foreach (IProperty property in entry.EntityType.GetForeignKeyProperties())
            {
                if (property.ValueGenerated != ValueGenerated.Never && !property.IsKey() && entry.HasTemporaryValue(property))
                    entry.ToEntityEntry().Property(property).IsTemporary = false;
            }
        }
    }
}
