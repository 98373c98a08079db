using Amazon.Runtime;
using Amazon.Runtime.Credentials;
using DEngine.Archive;
using DEngine.Platform;

namespace DEngine.S3;

/// <summary>Makes the calls of one archive: it gets clients and credentials when they are first needed, repeats a call a little, and explains a failure.</summary>
internal sealed class S3Session(S3Address address, S3Limits limits) : IDisposable
{
    /// <summary>The pauses before a call's second and third attempt. S3 now and then refuses a call that succeeds a moment later.</summary>
    private static readonly TimeSpan[] Pauses = [TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(1)];

    private readonly Lock _gate = new();
    private S3Clients? _clients;
    private Task<ImmutableCredentials>? _preparing;
    private volatile bool _hasSucceeded;
    private volatile bool _isDisposed;

    public S3Address Address => address;

    /// <summary>Blocks. All that goes wrong is an <see cref="S3Failure"/>.</summary>
    /// <param name="permission">What the call needs, such as s3:PutObject.</param>
    /// <param name="call">May run several times.</param>
    /// <param name="outlastsSilence">Whether to try again after silence too, because a failure would throw away long work.</param>
    public T Call<T>(string permission, Func<S3Clients, Task<T>> call, bool outlastsSilence = false)
    {
        for (int attempt = 0; ; attempt++)
        {
            (S3Clients clients, ImmutableCredentials credentials) = Prepare();
            try
            {
                // The caller's thread may have a synchronization context.
                T answer = Task.Run(() => call(clients)).GetAwaiter().GetResult();
                _hasSucceeded = true;
                return answer;
            }
            catch (Exception error) when (error is not (S3Failure or OutOfMemoryException))
            {
                S3Failure failure = _isDisposed ? Closed() : S3Failure.OfCall(error, new S3CallFacts(address.Bucket, clients, credentials, permission, limits.Silence));
                failure.IsAfterSuccess = _hasSucceeded;
                bool mayPass = failure.Kind is S3FailureKind.Passing or S3FailureKind.Busy or S3FailureKind.Skewed
                    || (failure.Kind == S3FailureKind.Silent && outlastsSilence);
                if (attempt == Pauses.Length || !mayPass) throw failure;
            }

            Thread.Sleep(Pauses[attempt]);
        }
    }

    /// <summary>Ends the calls that are under way.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _clients?.Dispose();
        }
    }

    private static S3Failure Closed() => new("The archive has been closed.");

    /// <summary>The SDK keeps credentials until they expire. Asking for them here puts a limit on the wait, and tells their absence from other failures.</summary>
    private (S3Clients Clients, ImmutableCredentials Credentials) Prepare()
    {
        if (OpenSsl.IsMissing) throw new S3Failure($"{OpenSsl.Needed("Signing a request to S3")}.");
        Task<ImmutableCredentials> preparing;
        lock (_gate)
        {
            if (_isDisposed) throw Closed();

            // A search that hangs is waited for again, so that searches do not pile up.
            preparing = _preparing = _preparing is { IsCompleted: false } ? _preparing : Task.Run(PrepareAsync);
        }

        try
        {
            ImmutableCredentials credentials = preparing.WaitAsync(limits.Silence).GetAwaiter().GetResult();
            return (_clients!, credentials);
        }
        catch (Exception error) when (error is not (S3Failure or OutOfMemoryException))
        {
            throw S3Failure.OfCredentials(error);
        }
    }

    private async Task<ImmutableCredentials> PrepareAsync()
    {
        if (_clients is null) Adopt(CreateClients());
        AWSCredentials source = await DefaultAWSCredentialsIdentityResolver.GetCredentialsAsync().ConfigureAwait(false);
        ImmutableCredentials credentials = await source.GetCredentialsAsync().ConfigureAwait(false);
        _clients!.SignWith(credentials);
        return credentials;
    }

    private S3Clients CreateClients()
    {
        try
        {
            return new S3Clients(address, limits);
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            throw S3Failure.OfSettings(error);
        }
    }

    private void Adopt(S3Clients clients)
    {
        lock (_gate)
        {
            _clients = clients;
            if (_isDisposed) clients.Dispose();
        }
    }
}
